import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, checkout, component, drover, freePorts, killStrays, until } from "#test/support";

const example = join(checkout, "examples/native-mesh");
const envoy = component("envoy");

interface Allocation {
  readonly TaskGroup: string;
  readonly AllocatedResources: { Shared: { Ports: { Label: string; Value: number; HostIP: string }[] } };
}

/** Sends a request on a new connection, which forces a new TLS handshake between the proxies of a TCP service. */
function ask(port: number, path = "/"): Promise<string> {
  return new Promise((resolve) => {
    const answered = get({ host: "127.0.0.1", port, path, agent: false }, (answer) =>
      resolve(String(answer.resume().statusCode)),
    );
    answered.on("error", (error) => resolve(error.message));
  });
}

describe.skipIf(envoy === undefined)("the job of the example, on a server and a client", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-native-"));
  const agents = new Map<string, AgentProcess>();
  let start: (name: "server" | "client") => Promise<unknown>;
  let address = "";
  let allocations: Allocation[] = [];

  const portOf = (group: string, label: string) =>
    allocations
      .find((each) => each.TaskGroup === group)!
      .AllocatedResources.Shared.Ports.find((each) => each.Label.startsWith(label))!;
  const call = (from: string, path?: string): Promise<string> => ask(portOf(from, "connect-upstream").Value, path);
  const command = (...words: string[]) => drover(words, example, address);
  const succeeds = async (...words: string[]): Promise<string> => {
    const { code, out } = await command(...words);
    expect(code, out).toBe(0);
    return out;
  };

  /** Returns the issuer of the certificate that the sidecar of a service presents. */
  async function issuerOf(group: string): Promise<string> {
    const { HostIP: host, Value: port } = portOf(group, "connect-proxy");
    const socket = connect({ host, port, rejectUnauthorized: false, minVersion: "TLSv1.3" }).on(
      "error",
      () => undefined,
    );
    await once(socket, "secureConnect");
    const issuer = socket.getPeerX509Certificate()?.issuer ?? "";
    socket.destroy();
    return issuer;
  }

  beforeAll(async () => {
    const ports = { server: await freePorts(), client: await freePorts() };
    writeFileSync(join(folder, "server.hcl"), 'server { enabled = true }\nmesh { provider = "native" }');
    const plugins = `plugin "raw_exec" { config { enabled = true } }\nplugin "envoy" { config { binary = "${envoy}" } }`;
    const client = `client { enabled = true, network_interface = "lo", cpu_total_compute = 4000, servers = ["127.0.0.1:${ports.server.rpc}"] }`;
    writeFileSync(join(folder, "client.hcl"), `${client}\n${plugins}`);
    start = async (name) =>
      agents.set(
        name,
        await AgentProcess.start(
          ["-config", `${name}.hcl`, "-data-dir", join(folder, name)],
          folder,
          ports[name],
          name === "server" ? "health" : "node",
        ),
      );
    await start("server");
    await start("client");
    address = agents.get("server")!.address;
    await Promise.all([
      succeeds("intention", "create", "web", "api"),
      succeeds("job", "run", "-detach", "shop.drover.hcl"),
    ]);
    await until(
      "all services are registered",
      async () => (await agents.get("server")!.call<unknown[]>("/v1/job/shop/services")).length === 3,
    );
    const stubs = await agents.get("server")!.call<{ ID: string }[]>("/v1/job/shop/allocations");
    allocations = await Promise.all(
      stubs.map(({ ID }) => agents.get("server")!.call<Allocation>(`/v1/allocation/${ID}`)),
    );
    await until("web reaches api", async () => (await call("web")) === "200");
  });

  afterAll(async () => {
    for (const agent of agents.values()) await agent.kill();
    await drover(["agent", "stop-tasks", "-data-dir", join(folder, "client")], folder);
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true });
  });

  test("loses no request while the client and the server are killed and the root is rotated", async () => {
    const outcomes: string[] = [];
    const end = new AbortController();
    const traffic = (async () => {
      for (; !end.signal.aborted; await pause(20)) outcomes.push(await call("web"));
    })();
    const moreRequests = async (): Promise<unknown> => {
      const wanted = outcomes.length + 20;
      return until("requests are answered", () => outcomes.length >= wanted);
    };
    try {
      for (const name of ["server", "client"]) await agents.get(name)!.kill();
      await moreRequests();
      await start("server");
      await start("client");
      await succeeds("mesh", "ca", "rotate");
      const root = (await succeeds("mesh", "ca", "list", "-t", "{{(index .Roots 0).ID}}")).trim();
      for (const group of ["web", "api"])
        await until(`${group} has a new certificate`, async () => (await issuerOf(group)).includes(root));
      await moreRequests();
    } finally {
      end.abort();
      await traffic;
    }
    expect(outcomes.filter((outcome) => outcome !== "200")).toEqual([]);
    expect(await call("stranger")).not.toBe("200");
  });

  test("follows entries that are written in HCL, and the commands say what Envoy does", async () => {
    const permission = 'Permissions {\nAction = "allow"\nHTTP { PathPrefix = "/public" }\n}';
    const sources = `Sources {\nName = "web"\nAction = "allow"\n}\nSources {\nName = "stranger"\n${permission}\n}`;
    const file = join(folder, "intentions.hcl");
    writeFileSync(file, `Kind = "service-intentions"\nName = "api"\n${sources}`);
    expect((await command("config", "write", file)).out).toMatch(
      /protocol tcp does not permit[^]*at Sources\[1\]\.Permissions/,
    );
    await succeeds("config", "write", "-check-index=0", "api-defaults.hcl");
    await succeeds("config", "write", file);
    await until("stranger may read the public paths", async () => (await call("stranger", "/public")) === "200");
    expect([await call("stranger", "/secret"), await call("web", "/secret")]).toEqual(["403", "200"]);
    const [allowed, denied, intentions, entries, protocol] = await Promise.all([
      command("intention", "check", "-path=/public", "stranger", "api"),
      command("intention", "check", "-path=/secret", "stranger", "api"),
      succeeds("intention", "list"),
      succeeds("config", "list"),
      succeeds("config", "read", "service-defaults", "api", "-t", "{{.Protocol}}"),
    ]);
    expect([allowed.code, denied.code, protocol]).toEqual([0, 2, "http\n"]);
    expect(intentions).toMatch(/default\/web +default\/api +allow[^]*default\/stranger +default\/api +by request/);
    expect(entries).toMatch(/service-defaults +api[^]*service-intentions +api/);
    await succeeds("intention", "delete", "web", "api");
    await until("web is denied", async () => (await call("web")) === "403");
    await succeeds("config", "delete", "service-intentions", "api");
    await until("stranger is denied", async () => (await call("stranger", "/public")) === "403");
  });
});

test.skipIf(envoy === undefined)(
  "the example shows an allowed and a denied call with one command",
  async ({ onTestFinished }) => {
    const demo = spawn(process.execPath, [join(example, "demo.cjs")]);
    const exited = once(demo, "exit");
    onTestFinished(async () => void (demo.kill("SIGINT") && (await exited)));
    let output = "";
    for (const stream of [demo.stdout, demo.stderr]) stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
    const expected = /web called api: 200 hello from api[^]*stranger called api: 403/;
    await until(
      "both calls are shown",
      () => (demo.exitCode === null ? expected.test(output) : expect.fail(output)),
      200_000,
    );
    demo.kill("SIGINT");
    expect(await exited).toEqual([0, null]);
  },
);
