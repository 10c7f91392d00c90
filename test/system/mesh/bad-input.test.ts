import { chmodSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, freeTcpPorts, until } from "#test/support";
import { startMeddler } from "./meddler.ts";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
const envoy = component("envoy") ?? "";

/** Every mistake must be reported in one line, without leaving anything behind in Consul or in the run folder. */
describe.skipIf(!isPresent)("with bad input", () => {
  let world: MeshWorld;
  let taken: number;
  const holder = createTcpServer();

  beforeAll(async () => {
    world = await MeshWorld.start();
    [taken] = (await freeTcpPorts(1)) as [number];
    await new Promise<void>((resolve) => void holder.listen({ host: "127.0.0.1", port: taken }, resolve));
    await world.app("web-1", "web", "v1");
    await world.app("api-1", "api", "v1");
    await world.config({ Kind: "service-defaults", Name: "api", Protocol: "http" });
    await world.sidecar("api-1");
    script(world, "old", "echo 'envoy  version: 84e8436/1.20.7/Clean/RELEASE/BoringSSL'");
  });
  afterAll(async () => {
    holder.close();
    await world?.stop();
  });

  /** Returns everything that a command could have left behind. */
  async function everything(): Promise<unknown> {
    const kinds = ["service-resolver", "service-splitter", "ingress-gateway", "terminating-gateway"];
    const entries = await Promise.all(kinds.map((kind) => world.consul.call(`/config/${kind}`)));
    const services = Object.keys(await world.consul.call<object>("/agent/services")).toSorted();
    const folders = readdirSync(world.runFolder).filter((name) =>
      existsSync(join(world.runFolder, name, "record.json")),
    );
    return { entries, services, folders, keys: await world.consul.call("/kv/?keys").catch(() => []) };
  }

  const proxy = ["mesh", "proxy", "-sidecar-for", "web-1", "-envoy", envoy];
  const away = ["-consul-addr", "http://127.0.0.1:1"];
  test.each([
    [[...proxy, ...away], "Consul at http://127.0.0.1:1: connect ECONNREFUSED 127.0.0.1:1"],
    [["mesh", "gateway", "-kind", "mesh", "-envoy", envoy, ...away], "connect ECONNREFUSED"],
    [["mesh", "split", ...away, "api", "v1=100"], "connect ECONNREFUSED"],
    [["mesh", "canary", "api", "-from", "v1", "-to", "v2", ...away], "connect ECONNREFUSED"],
    [["mesh", "check", ...away, "web", "api"], "connect ECONNREFUSED"],
    [["mesh", "proxy", "-sidecar-for", "nobody", "-envoy", envoy], 'no service with the ID "nobody" is registered'],
    [["mesh", "proxy", "-sidecar-for", "web-1", "-envoy", "/no/envoy"], "no Envoy at /no/envoy"],
    [["mesh", "proxy", "-sidecar-for", "web-1", "-envoy", "OLD"], "is Envoy 1.20; at least 1.28 is needed"],
    [["mesh", "gateway", "-kind", "ingress", "-envoy", "OLD"], "is Envoy 1.20; at least 1.28 is needed"],
    [[...proxy, "-port", "TAKEN"], "port TAKEN of 127.0.0.1 is taken by process PID ("],
    [[...proxy, "-upstream", "api:TAKEN"], "port TAKEN of 127.0.0.1 is taken by process PID ("],
    [["mesh", "gateway", "-kind", "mesh", "-envoy", envoy, "-port", "TAKEN"], "port TAKEN of 127.0.0.1 is taken by"],
    [["mesh", "split", "api", "v1=100", "v9=0"], 'no sidecar of the service has version = "v9" in its Meta'],
    [["mesh", "split", "web", "v1=100"], "web speaks tcp: only HTTP traffic can be split"],
    [["mesh", "split", "-force", "nobody", "v1=100"], "nobody speaks tcp: only HTTP traffic can be split"],
    [["mesh", "split", "api"], "Name the versions of api and their shares, such as v1=95 v2=5"],
    [["mesh", "check", "web", "api", "-path", "x"], "-path: the path must begin with a slash"],
    [["mesh", "check", "web"], "This command takes two arguments: SOURCE DESTINATION"],
    [["mesh", "config", "nobody"], 'no proxy "nobody" runs on this machine'],
  ])("%j is refused in one line and leaves nothing behind", async (args, message) => {
    const fill = (text: string): string =>
      text
        .replace("TAKEN", String(taken))
        .replace("PID", String(process.pid))
        .replace("OLD", join(world.folder, "old"));
    const before = await everything();
    const ran = await world.runAsync(...args.map(fill));
    const [first = ""] = ran.err.split("\n");
    expect([ran.code, first, ran.out]).toEqual([1, expect.stringContaining(fill(message)), ""]);
    expect(await everything()).toEqual(before);
  });

  test.each([
    ["split", "apii", "v1=100"],
    ["split", "-clear", "apii"],
    ["check", "web", "apii"],
    ["check", "apii", "web"],
    ["canary", "apii", "-from", "v1", "-to", "v2"],
  ])("`mesh %s %s %s` says that there is no service `apii`, and suggests a similar name", async (...args) => {
    const ran = await world.runAsync("mesh", ...args);
    const lines = [
      'there is no service "apii" in Consul\'s catalogue',
      'hint: did you mean "api"? -force accepts the name as it is',
      "",
    ];
    expect([ran.code, ran.err.split("\n")]).toEqual([1, lines]);
  });

  test("`mesh check -force` answers for services that do not exist yet", async () => {
    const ran = await world.runAsync("mesh", "check", "-force", "apii", "later");
    expect(ran).toMatchObject({ code: 0, out: "apii => later: allowed by default: no intention names them\n" });
  });

  test("`mesh proxy` with the name of a service lists its instances", async () => {
    expect((await world.runAsync("mesh", "proxy", "-sidecar-for", "web", "-envoy", envoy)).err).toContain(
      "hint: web is the name of a service; its instances are web-1",
    );
  });

  test("`mesh proxy` suggests a similar instance ID, and warns about an upstream that does not exist", async () => {
    expect((await world.runAsync("mesh", "proxy", "-sidecar-for", "wbe-1", "-envoy", envoy)).err).toContain(
      'hint: did you mean "web-1"?',
    );
    const [port] = (await freeTcpPorts(1)) as [number];
    const child = world.drover([...proxy, "-upstream", `apii:${port}`]);
    await until("it is healthy", () => world.isHealthy("web-1", child));
    expect(child.output).toMatch(/the upstream apii is not in Consul's catalogue.*did you mean \\?"api/);
    await child.end("SIGINT");
  });

  test("a split fails and leaves nothing behind if somebody else writes the splitter first", async () => {
    const theirs = { Kind: "service-splitter", Name: "api", Splits: [{ Weight: 100, Service: "web" }] };
    await world.config({ Kind: "service-defaults", Name: "web", Protocol: "http" });
    const meddler = await startMeddler(world.consul.address, "service-splitter", () => world.config(theirs));
    const { port } = meddler.address() as { port: number };
    const ran = await world.runAsync("mesh", "split", "-consul-addr", `http://127.0.0.1:${port}`, "api", "v1=100");
    meddler.close();
    expect([ran.code, ran.err.split("\n")[0]]).toEqual([
      1,
      expect.stringContaining("service-splitter/api was changed by somebody else in the meantime"),
    ]);
    const splitter = await world.consul.call<{ Splits: object[] }>("/config/service-splitter/api");
    expect(splitter.Splits).toMatchObject([{ Weight: 100, Service: "web" }]);
    await expect(world.consul.call("/config/service-resolver/api")).rejects.toThrow("404");
  });

  test("a proxy moves to another port if somebody binds the chosen one before Envoy does", async () => {
    const ports = join(world.folder, "hold.cjs");
    writeFileSync(ports, holdChosenPort);
    script(
      world,
      "late",
      `[ "$1" = --version ] || { ${process.execPath} ${ports} $PPID >/dev/null 2>&1 & sleep 2; }\nexec ${envoy} "$@"`,
    );
    const child = world.drover(["mesh", "proxy", "-sidecar-for", "web-1", "-envoy", join(world.folder, "late")]);
    await until("it is healthy", () => world.isHealthy("web-1", child), 30_000).catch((error: Error) => {
      throw new Error(`${error.message}\n${child.output}`);
    });
    const moved = /another process took port (\d+), so the proxy now uses port (\d+)/.exec(child.output);
    const { Port: port } = await world.consul.call<{ Port: number }>("/agent/service/web-1-sidecar-proxy");
    expect([moved?.[2], moved?.[1] === moved?.[2]]).toEqual([String(port), false]);
    expect(await child.end("SIGINT")).toBe(0);
  });
});

function script(world: MeshWorld, name: string, lines: string): void {
  const path = join(world.folder, name);
  writeFileSync(path, `#!/bin/sh\n${lines}\n`);
  chmodSync(path, 0o755);
}

/**
 * A script that takes the port which a proxy has reserved, before that proxy's Envoy can bind it. Its argument is the
 * proxy's process ID.
 */
const holdChosenPort = `
const { readdirSync } = require("node:fs");
const { join } = require("node:path");
const folder = join(require("node:os").tmpdir(), "drover-mesh-ports-" + process.getuid());
const mine = readdirSync(folder).find((name) => name.split(".")[1] === process.argv[2]);
require("node:net").createServer().listen({ host: "127.0.0.1", port: Number(mine.split(".")[0]) });
setTimeout(() => process.exit(), 15_000);
`;
