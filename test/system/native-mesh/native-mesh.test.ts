import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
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
  readonly ID: string;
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

describe.skipIf(envoy === undefined)("the job of the example, on a server and a client with access control", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-native-"));
  const agents = new Map<string, AgentProcess>();
  let start: (name: "server" | "client", ...flags: string[]) => Promise<unknown>;
  const secret = randomUUID();
  let address = "";
  let allocations: Allocation[] = [];

  const portOf = (group: string, label: string) =>
    allocations
      .find((each) => each.TaskGroup === group)!
      .AllocatedResources.Shared.Ports.find((each) => each.Label.startsWith(label))!;
  const call = (from: string, path?: string): Promise<string> => ask(portOf(from, "connect-upstream").Value, path);
  const command = (...words: string[]) => drover(words, example, address, secret);
  const send = (path: string, token: string, init: RequestInit = {}) =>
    fetch(address + path, { headers: { "X-Nomad-Token": token }, ...init });
  const read = async <T>(path: string): Promise<T> => (await (await send(path, secret)).json()) as T;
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
    const acl = "acl { enabled = true }";
    writeFileSync(join(folder, "server.hcl"), `server { enabled = true }\n${acl}\nmesh { provider = "native" }`);
    const plugins = `plugin "raw_exec" { config { enabled = true } }\nplugin "envoy" { config { binary = "${envoy}" } }`;
    const client = `client { enabled = true, network_interface = "lo", cpu_total_compute = 4000, servers = ["127.0.0.1:${ports.server.rpc}"] }`;
    writeFileSync(join(folder, "client.hcl"), `${client}\n${acl}\n${plugins}`);
    start = async (name, ...flags) =>
      agents.set(
        name,
        await AgentProcess.start(
          ["-config", `${name}.hcl`, "-data-dir", join(folder, name), ...flags],
          folder,
          ports[name],
          name === "server" ? "health" : "started",
        ),
      );
    await start("server");
    address = agents.get("server")!.address;
    await agents.get("server")!.call("/v1/acl/bootstrap", { BootstrapSecret: secret });
    const introduction = /[\w-]{20,}\.[\w-]+\.[\w-]+/.exec(await succeeds("node", "intro", "create"));
    await start("client", "-client-intro-token", String(introduction));
    await Promise.all([
      succeeds("intention", "create", "web", "api"),
      succeeds("job", "run", "-detach", "shop.drover.hcl"),
    ]);
    await until(
      "all services are registered",
      async () => (await read<unknown[]>("/v1/job/shop/services")).length === 3,
    );
    const stubs = await read<{ ID: string }[]>("/v1/job/shop/allocations");
    allocations = await Promise.all(stubs.map(({ ID }) => read<Allocation>(`/v1/allocation/${ID}`)));
    await until("web reaches api", async () => (await call("web")) === "200");
  });

  afterAll(async () => {
    for (const agent of agents.values()) await agent.kill();
    await drover(["agent", "stop-tasks", "-data-dir", join(folder, "client")], folder);
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true });
  });

  test("shows a proxy only to tokens, and gives certificates and news only to nodes", async () => {
    const proxies = `/v1/client/allocation/${allocations[0]!.ID}/proxies`;
    expect(await read(proxies)).toMatchObject([{ State: "connected" }]);
    const post = { method: "POST", body: "{}" };
    const refused = [send(proxies, ""), send("/v1/mesh/ca/sign", secret, post), send("/v1/mesh/watch", secret, post)];
    // An allocation that the caller may not read seems not to exist.
    expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([404, 403, 403]);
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
