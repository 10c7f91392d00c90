import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { type AllocRow, checkout, eventLines, freeTcpPorts, rootComponents, until } from "#test/support";
import { hasServers, useServers } from "./fixture.ts";

const servers = useServers();
const withPrograms = (...paths: string[]) => test.skipIf(!hasServers || !rootComponents(...paths)).concurrent;

/** Sends a request on a new connection, because nginx closes idle ones when it reloads. */
function ask(url: string): Promise<string> {
  return new Promise((resolve) => {
    get(url, { agent: false }, (answer) => resolve(readText(answer))).on("error", (error) => resolve(error.message));
  });
}

async function submit(path: string, name: string, Variables = ""): Promise<unknown> {
  const JobHCL = readFileSync(join(checkout, `examples/load-balancers/${name}.drover.hcl`), "utf8");
  const { agent } = servers.region;
  return agent.call(path, { Job: await agent.call("/v1/jobs/parse", { JobHCL, Variables }) });
}

withPrograms("/usr/sbin/haproxy", "/usr/sbin/nginx")(
  "HAProxy and nginx follow the catalog without a restart or a lost request",
  async () => {
    const { agent } = servers.region;
    const names = ["haproxy", "nginx"];
    const ports = await freeTcpPorts(2);
    const answers: string[] = [];
    const reach = (wanted: RegExp): Promise<unknown> =>
      Promise.all(
        ports.map((port, index) =>
          until(`${names[index]} answers ${wanted}`, async () => {
            const round = await Promise.all(Array.from({ length: 6 }, () => ask(`http://127.0.0.1:${port}/`)));
            answers.push(...round);
            return wanted.test([...new Set(round)].sort().join(""));
          }),
        ),
      );
    await Promise.all(names.map((name, index) => submit("/v1/jobs", name, `port = ${ports[index]}`)));
    await reach(/50[23] /);
    await submit("/v1/jobs", "web");
    await reach(/^web.web\[0]\nweb.web\[1]\n$/);
    const deployment = (): Promise<{ Status: string }> => agent.call("/v1/job/web/deployment");
    await until("the job may be scaled", async () => (await deployment()).Status === "successful");
    answers.length = 0;
    await agent.call("/v1/job/web/scale", { Count: 1, Target: { Group: "web" } });
    await reach(/^web.web\[0]\n$/);
    expect(answers.filter((answer) => !answer.startsWith("web.web"))).toEqual([]);
    for (const name of names) {
      const allocs = await agent.call<AllocRow[]>(`/v1/job/${name}/allocations`);
      const events = allocs.flatMap((alloc) => eventLines(alloc, name)).join("\n");
      expect(events).toContain("Template re-rendered");
      expect(events).not.toMatch(/Restart|Terminated/);
    }
    const tags = await servers.region.consul.call<Record<string, string[]>>("/catalog/services");
    expect(tags["web"]).toEqual(expect.arrayContaining(["urlprefix-/", "traefik.enable=true"]));
  },
);

withPrograms()("the jobs for Fabio and Traefik are valid", async () => {
  for (const name of ["fabio", "traefik"]) expect(await submit("/v1/validate/job", name)).toMatchObject({ Error: "" });
});

withPrograms("/usr/lib/postgresql")(
  "the database example serves through a rotation, and leaves no user behind",
  async ({ onTestFinished }) => {
    const demo = spawn(process.execPath, [join(checkout, "examples/database/demo.cjs"), "15"]);
    const exited = once(demo, "exit");
    onTestFinished(async () => void (demo.kill("SIGINT") && (await exited)));
    let output = "";
    for (const stream of [demo.stdout, demo.stderr]) stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
    const printed = (pattern: RegExp): Promise<string> =>
      until(
        `the demo prints ${pattern}`,
        () => (demo.exitCode === null ? pattern.exec(output)?.[1] : expect.fail(output)),
        200_000,
      );
    const user = await printed(/hello from process \d+, database user (\S+)\n/);
    await fetch(await printed(/welcome (http\S+)/), { method: "PUT", body: "welcome" });
    await printed(new RegExp(`welcome from process \\d+, database user (?!${user})(\\S+)`));
    expect(output).not.toContain("does not answer");
    expect(new Set(output.match(/process \d+/g)).size).toBe(1);
    const [database, address] = [await printed(/psql (\S+)/), await printed(/DROVER_ADDR=(\S+)/)];
    const users = async (): Promise<string> =>
      (await promisify(execFile)("psql", [database, "-XAtc", "select usename from pg_user"])).stdout;
    expect(await users()).toContain("-shop-");
    await fetch(`${address}/v1/job/shop`, { method: "DELETE" });
    await until("the user is gone", async () => (await users()) === "postgres\n");
    await printed(/(shop was stopped)/);
    demo.kill("SIGINT");
    expect(await exited).toEqual([0, null]);
    expect(await ask(address)).toContain("ECONNREFUSED");
    await expect(users()).rejects.toThrow("refused");
  },
);
