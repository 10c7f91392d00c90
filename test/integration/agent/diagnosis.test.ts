import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, scriptJob, ServerRegion, until } from "#test/support";

// The tests share two servers with access control, and a client. The last tests stop the servers.
const [token, SECRET] = [randomUUID(), "planted-secret"];
const CLIENT = `name = "worker"
  enable_debug = true
  advertise { http = "worker.example.com" }
  plugin "raw_exec" { config { enabled = true } }
  vault { token = "${SECRET}" }`;
let region: ServerRegion;
let client: AgentProcess;
let follower: ServerRegion["servers"][number];
let nodeId: string;

function send(address: string, path: string, body?: object): Promise<Response> {
  const headers = { "X-Nomad-Token": token };
  return fetch(address + path, body ? { method: "PUT", headers, body: JSON.stringify(body) } : { headers });
}

async function call<T>(path: string, body?: object, address = follower.address): Promise<T> {
  const answer = await send(address, path, body);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
  return JSON.parse(text || "null") as T;
}

/** Runs a command with the management token, and returns what it prints. */
async function run(command: string, ...more: string[]): Promise<string> {
  return (await drover([...command.split(" "), "-token", token, ...more], region.folder, follower.address)).out;
}

function monitor(address: string, query: string): Promise<Response> {
  return send(address, `/v1/agent/monitor?plain=true&log_level=debug&tail=1000&${query}`);
}

/** Follows a monitor until its lines match, and returns them. */
async function monitored(address: string, query: string, wanted: RegExp): Promise<string> {
  return readUntil(await monitor(address, query), wanted);
}

async function readUntil({ body }: Response, wanted: RegExp): Promise<string> {
  let text = "";
  for await (const chunk of body as AsyncIterable<Uint8Array>)
    if (wanted.test((text += Buffer.from(chunk).toString()))) break;
  return text;
}

function writeClientConfig(more = ""): void {
  const servers = JSON.stringify(region.servers.map(({ rpcAddress }) => rpcAddress));
  const block = `client {\nenabled = true\nservers = ${servers}\nmeta { note = "${SECRET}" }\n}`;
  writeFileSync(join(region.folder, "client.hcl"), `${CLIENT}\n${block}\nlog_file = "${region.folder}/logs/"\n${more}`);
}

beforeAll(async () => {
  region = await ServerRegion.start({ count: 2, config: "acl { enabled = true }" });
  follower = (await region.followers())[0] as typeof follower;
  await follower.agent.call("/v1/acl/bootstrap", { BootstrapSecret: token });
  const { JWT } = await until("an introduction token", () =>
    call<{ JWT: string }>("/v1/acl/identity/client-introduction-token", { NodePool: "default" }).catch(() => undefined),
  );
  writeClientConfig();
  const args = ["-config", "client.hcl", "-data-dir", join(region.folder, "client"), "-client-intro-token", JWT];
  client = await AgentProcess.start(args, region.folder, undefined, "started", ["env", `DATABASE=${SECRET}`]);
  await call("/v1/var/db", { Items: { password: SECRET } });
  const task = { Env: { PASSWORD: SECRET }, Meta: { key: SECRET }, Resources: { CPU: 20, MemoryMB: 256 } };
  await call("/v1/jobs", scriptJob("web", `exec sleep 600 # ${SECRET}`, { task }));
  const Artifacts = [{ GetterSource: `http://kim:${SECRET}@127.0.0.1:9/a?signature=${SECRET}` }];
  await call("/v1/jobs", scriptJob("fetch", "true", { type: "batch", task: { Artifacts } }));
  for (const [job, status] of [
    ["web", "running"],
    ["fetch", "failed"],
  ])
    await until(`${job} is ${status}`, async () =>
      (await call<AllocRow[]>(`/v1/job/${job}/allocations`)).some((alloc) => alloc.ClientStatus === status),
    );
  nodeId = (await call<{ ID: string }[]>("/v1/nodes"))[0]?.ID ?? "";
});

afterAll(async () => {
  await client.stop();
  await drover(["agent", "stop-tasks", "-data-dir", join(region.folder, "client")], region.folder);
  await region.close();
});

test("any agent streams the log of any other", async () => {
  const leader = await region.leader();
  const startOf = (address: string): RegExp => new RegExp(`agent started http=${address}[^]*a monitor follows`);
  for (const [through, query, { address }] of [
    [follower.address, `node_id=${nodeId}`, client],
    [follower.address, "server_id=leader", leader],
    [leader.address, `server_id=${follower.id}`, follower],
    [client.address, `server_id=${follower.name}`, follower],
    [client.address, "", client],
  ] as const)
    expect(await monitored(through, query, startOf(address))).toMatch(startOf(address));
});

test("the debug level shows the routes of requests, the plans and the states of tasks", async () => {
  const [ofLeader, ofNode] = [await monitor(follower.address, "server_id=leader"), await monitor(client.address, "")];
  await call("/v1/job/brief", scriptJob("brief", "true", { type: "batch" }));
  const lines = await readUntil(ofLeader, /(?=[^]*a plan is)[^]*method=PUT/);
  expect(lines).toMatch(/a plan is submitted .*jobId=brief triggeredBy=job-register placed=1/);
  expect(lines).toMatch(/a request has ended method=PUT route=\/v1\/job\/:\S+ status=200/);
  expect(await readUntil(ofNode, /is dead.*brief/)).toMatch(/a task is dead .*jobId=brief task=main failed=false/);
});

test("config validate refuses the telemetry with which an agent would not start", async () => {
  const config = 'data_dir = "/data"\nserver { enabled = true }\ntelemetry { statsd_address = "localhost" }';
  writeFileSync(join(region.folder, "statsd.hcl"), config);
  const { code, out } = await drover(["config", "validate", "statsd.hcl"], region.folder);
  expect([code, out]).toEqual([1, expect.stringContaining('statsd_address "localhost" is not an address')]);
});

test("monitor export prints the log file of a node", async () => {
  expect(await run("monitor export", "-on-disk", "-node-id", "worker")).toContain(
    `agent started http=${client.address}`,
  );
});

test("profiles come from V8, and the command line has no secrets", async () => {
  const [cpu, heap] = await Promise.all([
    call<{ nodes: unknown[]; startTime: number; endTime: number }>(`/v1/agent/pprof/profile?node_id=${nodeId}`),
    call<{ head: object }>("/v1/agent/pprof/allocs?server_id=leader"),
  ]);
  expect([cpu.nodes.length > 0, cpu.endTime - cpu.startTime > 900_000]).toEqual([true, true]);
  expect(heap.head).toMatchObject({ callFrame: { functionName: "(root)" } });
  expect(await (await send(client.address, "/v1/agent/pprof/cmdline")).text()).toContain(
    "-client-intro-token\0<redacted>\0-bind",
  );
  expect((await fetch(`${client.address}/v1/agent/host`)).status).toBe(403);
});

test("an agent's configuration and its node both show the advertised address", async () => {
  const advertised = `worker.example.com:${new URL(client.address).port}`;
  expect(await call("/v1/agent/self", undefined, client.address)).toMatchObject({
    config: { AdvertiseAddrs: { HTTP: advertised }, Files: ["client.hcl"], Vaults: [{ Token: "<redacted>" }] },
    stats: { client: { last_heartbeat: expect.stringMatching(/^\d.*s$/) as string } },
  });
  expect(await call(`/v1/node/${nodeId}`)).toMatchObject({ HTTPAddr: advertised });
});

test("a debug bundle describes every agent, and contains none of the planted secrets", async () => {
  const out = await run("operator debug", "-duration", "1s", "-event-topic", "all", "-event-index", "1");
  expect(out).not.toContain("MaxListenersExceededWarning");
  const name = /Created debug archive: (.*)\.tar\.gz/.exec(out)?.[1] ?? out;
  expect(out).not.toContain("Warning");
  execFileSync("tar", ["xzf", `${name}.tar.gz`], { cwd: region.folder });
  const folder = join(region.folder, name);
  const read = (file: string): string => readFileSync(join(folder, file), "utf8");
  expect(read("index.json")).toContain("interval/0000/nodes.json");
  for (const agent of ["server/server-1.global", "server/server-2.global", `client/${nodeId}`]) {
    expect(read(`${agent}/monitor.log`)).toContain("agent started");
    for (const file of ["agent-host.json", "cpu.cpuprofile", "memory.heapprofile"])
      expect(JSON.parse(read(`${agent}/${file}`))).toBeTypeOf("object");
  }
  expect(read("interval/0000/allocations.json")).toContain("127.0.0.1:9");
  expect(read("cluster/events.json")).toContain('"Key":"web"');
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) =>
    statSync(join(folder, file)).isFile(),
  );
  expect(
    files.filter((file) => [SECRET, token, region.gossipKey].some((secret) => read(file).includes(secret))),
  ).toEqual([]);
});

test("a reload changes the log level, names what needs a restart, and survives a broken file", async () => {
  writeClientConfig('log_level = "debug"\ndatacenter = "other"');
  await call("/v1/agent/reload", {}, client.address);
  await monitored(client.address, "", /a monitor follows/);
  await until("the debug line is written", () => /changes to datacenter take effect[^]*\[DEBUG\]/.test(client.output));
  writeClientConfig("log_level =");
  client.signal("SIGHUP");
  await until("the file is refused", () => client.output.includes("the previous configuration stays in use"));
  expect(client.isAlive).toBe(true);
});

test("SIGUSR1 does not open Node's debugger, and SIGUSR2 does not end the agent", async () => {
  for (const signal of ["SIGUSR1", "SIGUSR2"] as const) {
    client.signal(signal);
    await until("the signal is logged", () => client.output.includes(`${signal} is ignored`));
  }
  expect([client.isAlive, client.output.includes("Debugger")]).toEqual([true, false]);
});

test("commands show the state of a client, the use of the pools, and tasks with too much memory", async () => {
  const [state, pools, advice, completed] = await Promise.all([
    drover(["operator", "client-state", join(region.folder, "client")], region.folder),
    run("operator utilization", "-json"),
    run("recommendation list"),
    run("completion", "-line", "drover job status -short w"),
  ]);
  const { Allocations } = JSON.parse(state.out) as { Allocations: object };
  expect(Object.values(Allocations)).toContainEqual({
    Alloc: expect.objectContaining({ jobId: "web" }) as object,
    Progress: expect.any(Object) as object,
  });
  expect(JSON.parse(pools)).toMatchObject([{ NodePool: "default", Nodes: 1 }]);
  expect(advice).toMatch(/default +web +work +main +256 MiB +\d+ MiB +16 MiB/);
  expect(completed).toBe("web\n");
});

test("a token can be created with a given accessor and secret, but an update cannot recreate it", async () => {
  const [AccessorID, SecretID] = [randomUUID(), randomUUID()];
  writeFileSync(join(region.folder, "secret"), `${SecretID}\n`);
  expect(await run("acl token create", "-accessor", AccessorID, "-type", "management", "secret")).toContain(SecretID);
  const headers = { "X-Nomad-Token": SecretID };
  expect((await fetch(`${follower.address}/v1/acl/token/${AccessorID}`, { method: "DELETE", headers })).status).toBe(
    200,
  );
  await expect(call(`/v1/acl/token/${AccessorID}`, { AccessorID, SecretID, Type: "management" })).rejects.toThrow(
    "cannot find token",
  );
  await expect(call("/v1/acl/token", { AccessorID, SecretID: token, Type: "management" })).rejects.toThrow(
    "another token",
  );
});

test("answers that come from the leader keep their CORS headers", async () => {
  const headers = { "X-Nomad-Token": token, Origin: "http://example.test" };
  for (const address of [follower.address, client.address]) {
    const answer = await fetch(`${address}/v1/client/stats?node_id=${nodeId}`, { headers });
    expect([answer.status, answer.headers.get("access-control-allow-origin")]).toEqual([200, "*"]);
  }
});

test("monitor says that its agent has stopped", async () => {
  const watcher = await monitor(follower.address, "");
  const following = run("monitor", "-log-level", "error");
  await readUntil(watcher, /a monitor follows the log level=error/);
  // The agent logs this line just before it answers the command, so only a later answer shows that it has done both.
  await call("/v1/status/leader");
  await follower.kill();
  expect(await following).toContain("==> The agent has stopped");
});

test("a client without servers still streams its log, and `drover check` reports it as critical", async () => {
  await Promise.all(region.servers.map((server) => server.kill()));
  await until("the client notices", async () => (await fetch(`${client.address}/v1/agent/health`)).status === 500);
  expect(await monitored(client.address, "", /a monitor follows/)).toContain("agent started");
  expect(await drover(["check"], region.folder, client.address)).toMatchObject({ code: 2 });
});
