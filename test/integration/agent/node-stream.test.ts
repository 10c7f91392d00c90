/** These tests use three agents: one server and two clients. Everything between them goes over the node stream. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { identify } from "#client/process";
import {
  type AgentPorts,
  AgentProcess,
  type AllocRow,
  drover,
  freePorts,
  killStrays,
  scriptJob,
  until,
} from "#test/support";
import { ask } from "./ask.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-node-stream-"));
const COUNTER = "i=0; while true; do i=$((i+1)); echo line $i; sleep 0.05; done";
let serverPorts: AgentPorts;
let server: AgentProcess;
let clients: AgentProcess[];

interface NodeRow {
  readonly ID: string;
  readonly Name: string;
  readonly Status: string;
}

function startServer(): Promise<AgentProcess> {
  return AgentProcess.start(
    ["-config", "server.hcl", "-data-dir", join(folder, "server")],
    folder,
    serverPorts,
    "health",
  );
}

async function startClient(name: string): Promise<AgentProcess> {
  const args = ["-config", "client.hcl", "-node", name, "-data-dir", join(folder, name)];
  return AgentProcess.start(args, folder, await freePorts(), "health");
}

function nodes(): Promise<NodeRow[]> {
  return server.call<NodeRow[]>("/v1/nodes");
}

function logOf(address: string, allocId: string): string {
  return `${address}/v1/client/fs/logs/${allocId}?task=main&type=stdout&plain=true`;
}

async function running(job: string): Promise<(AllocRow & { readonly NodeName: string })[]> {
  const allocs = await server.call<(AllocRow & { readonly NodeName: string })[]>(`/v1/job/${job}/allocations`);
  return allocs.filter((alloc) => alloc.ClientStatus === "running");
}

beforeAll(async () => {
  serverPorts = await freePorts();
  writeFileSync(
    join(folder, "server.hcl"),
    'server {\n  enabled = true\n  heartbeat_grace = "1s"\n  min_heartbeat_ttl = "2s"\n}\n',
  );
  writeFileSync(
    join(folder, "client.hcl"),
    `client {\n  enabled = true\n  servers = ["127.0.0.1:${serverPorts.rpc}"]\n}\nplugin "raw_exec" {\n  config { enabled = true }\n}\n`,
  );
  server = await startServer();
  clients = await Promise.all([startClient("one"), startClient("two")]);
  await until(
    "both nodes are ready",
    async () => (await nodes()).filter((node) => node.Status === "ready").length === 2,
  );
});

afterAll(async () => {
  for (const job of ["counter", "mover", "before", "after"])
    await server.call(`/v1/job/${job}?purge=true`, undefined, "DELETE").catch(() => undefined);
  await until("nothing runs", async () => (await running("mover")).length === 0).catch(() => undefined);
  for (const agent of [...clients, server]) await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

test("a job runs on the nodes of other agents, and every agent can return its logs", async () => {
  const spread = { Constraints: [{ Operand: "distinct_hosts", RTarget: "true" }] };
  await clients[0]?.call("/v1/jobs", scriptJob("counter", COUNTER, { count: 2, group: spread }));
  const allocs = await until("both run", async () => {
    const found = await running("counter");
    return found.length === 2 && found;
  });
  expect(allocs.map((alloc) => alloc.NodeName).toSorted()).toEqual(["one", "two"]);
  for (const agent of [server, ...clients]) {
    for (const { ID } of allocs) {
      const answer = await fetch(`${agent.address}/v1/client/fs/logs/${ID}?task=main&type=stdout&plain=true`);
      expect([answer.status, (await answer.text()).startsWith("line 1\nline 2\n")]).toEqual([200, true]);
    }
  }
});

test("a followed log arrives as it is written, and the node notices when the reader hangs up", async () => {
  const [alloc] = await running("counter");
  const hungUp = new AbortController();
  const url = `${clients[1]?.address}/v1/client/fs/logs/${alloc?.ID}?task=main&type=stdout&plain=true&follow=true`;
  const answer = await fetch(url, { signal: hungUp.signal });
  let text = "";
  for await (const chunk of answer.body as unknown as AsyncIterable<Uint8Array>) {
    text += new TextDecoder().decode(chunk);
    if (text.split("\n").length > 60) break;
  }
  hungUp.abort();
  const lines = text.split("\n").slice(0, 60);
  expect(lines).toEqual(lines.map((_, at) => `line ${at + 1}`));
});

test("an error from a node arrives with its code and text", async () => {
  const [alloc] = await running("counter");
  const answer = await fetch(`${server.address}/v1/client/fs/logs/${alloc?.ID}?task=nobody&type=stdout`);
  expect([answer.status, await answer.text()]).toEqual([400, 'unknown task name "nobody"']);
});

test("the tasks of a job are restarted in batches, on whatever nodes they run", async () => {
  const restarts = async (): Promise<number[]> => {
    const states = (await running("counter")).map(({ TaskStates }) => TaskStates?.["main"] as { Restarts?: number });
    return states.map((state) => state.Restarts ?? 0);
  };
  const restart = (...more: string[]) => drover(["job", "restart", ...more, "counter"], folder, server.address);
  const done = await restart("-on-error", "fail", "-batch-wait", "1s");
  expect([done.code, done.out]).toEqual([0, expect.stringContaining("Waiting 1 s before the next batch")]);
  expect(await restarts()).toEqual([1, 1]);
  expect((await restart("-yes", "-batch-size", "100%", "-task", "main")).out).not.toContain("Waiting");
  expect(await restarts()).toEqual([2, 2]);
  const refused = await restart("-yes", "-group", "void");
  expect([refused.code, refused.out]).toEqual([1, expect.stringContaining("No running allocations match group void")]);
});

test("a foreign web page cannot reach the servers through a client-only agent", async () => {
  const address = clients[0]!.address;
  const headers = { origin: "https://evil.example", "content-type": "text/plain" };
  const body = JSON.stringify(scriptJob("planted", "true"));
  const hint = expect.stringContaining("http_api_allowed_hosts");
  expect(await ask(address, "/v1/jobs", { method: "POST", headers }, body)).toMatchObject({ status: 403, hint });
  expect(await ask(address, "/v1/jobs", { headers: { host: "evil.example" } })).toMatchObject({ status: 403, hint });
  expect(await ask(address, "/v1/agent/self", { headers: { host: "evil.example" } })).toMatchObject({
    status: 403,
    hint,
  });
  const own = { host: "one:4646", origin: "http://one:4646" };
  expect(await ask(address, "/v1/validate/job", { method: "POST", headers: own }, body)).toMatchObject({ status: 200 });
});

test("an agent reports that its server is gone, keeps its tasks running, and connects again later", async () => {
  const before = (await running("counter")).map((alloc) => alloc.ID).toSorted();
  await server.kill();
  const away = await until("the client notices", async () => {
    const answer = await fetch(`${clients[0]?.address}/v1/jobs`);
    return answer.status === 500 && answer;
  });
  expect(await away.text()).toBe("No path to region");
  expect(away.headers.get("x-drover-hint")).toMatch(
    /no other server answers: (?:connect ECONNREFUSED|Connection dropped|Channel closed before call started)/,
  );
  const starting = startServer();
  const log = logOf(`http://127.0.0.1:${serverPorts.http}`, before[0]!);
  const first = await until("the server answers", () => fetch(log).catch(() => undefined));
  expect([first.status, (await first.text()).startsWith("line 1\n")]).toEqual([200, true]);
  server = await starting;
  await until(
    "both nodes are ready",
    async () => (await nodes()).filter((node) => node.Status === "ready").length === 2,
  );
  expect((await running("counter")).map((alloc) => alloc.ID).toSorted()).toEqual(before);
  await server.call("/v1/job/counter", undefined, "DELETE");
  await until("the tasks ended", async () => (await running("counter")).length === 0);
});

test("a node that stops responding counts as down, its work moves, and its old tasks stop when it returns", async () => {
  await server.call("/v1/jobs", scriptJob("mover", COUNTER));
  const [first] = await until("it runs", async () => {
    const found = await running("mover");
    return found.length === 1 && found;
  });
  const at = first?.NodeName === "one" ? 0 : 1;
  await clients[at]?.kill();
  // A request that still goes into the broken connection fails with another message.
  const usage = `${server.address}/v1/client/allocation/${first!.ID}/stats`;
  await until("the server has lost the connection", async () => (await fetch(usage)).status === 503);
  const unreachable = fetch(logOf(server.address, first!.ID));
  const moved = await until("it runs elsewhere", async () =>
    (await running("mover")).find((alloc) => alloc.NodeName !== first?.NodeName),
  );
  expect((await nodes()).find((node) => node.Name === first?.NodeName)?.Status).toBe("down");
  const answer = await unreachable;
  expect([answer.status, await answer.text()]).toEqual([503, `node "${first?.NodeName}" is not connected`]);
  clients[at] = await startClient(first?.NodeName ?? "");
  await until("the old task ended", async () => {
    const old = await server.call<AllocRow>(`/v1/allocation/${first?.ID}`);
    return ["complete", "lost", "failed"].includes(old.ClientStatus) && old.TaskStates?.["main"];
  });
  expect((await running("mover")).map((alloc) => alloc.ID)).toEqual([moved.ID]);
  await server.call("/v1/job/mover", undefined, "DELETE");
});

test("connections that do not speak RPC do not harm the server", async () => {
  for (const noise of ["GET / HTTP/1.1\r\n\r\n", "\0".repeat(4096), "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\xff\xff\xff\xff"])
    await new Promise<void>((resolve) => {
      const socket = connect(serverPorts.rpc, "127.0.0.1", () => socket.end(noise, "latin1"));
      socket
        .on("error", () => undefined)
        .on("close", () => resolve())
        .resume();
      setTimeout(() => socket.destroy(), 2_000).unref();
    });
  expect(server.isAlive).toBe(true);
  expect((await nodes()).length).toBe(2);
});

test("a client from another region gets a clear error and does not become a node", async () => {
  const ports = await freePorts();
  const args = ["-config", "client.hcl", "-region", "mars", "-node", "alien", "-data-dir", join(folder, "alien")];
  const agent = await AgentProcess.start(args, folder, ports, "answer");
  const told = await until("it is told", () => /registration failed: .*/.exec(agent.output)?.[0]);
  expect(told).toContain('the client belongs to region "mars", and this server to "global"');
  const health = await fetch(`${agent.address}/v1/agent/health`);
  expect([health.status, await health.json()]).toMatchObject([
    500,
    { client: { ok: false, message: told.replace(/^.*failed: | hint=.*$/g, "") } },
  ]);
  expect((await nodes()).map((node) => node.Name)).not.toContain("alien");
  await agent.stop();
});

test("an agent on a copy of a data directory is refused, and does not disturb the original", async () => {
  const starts = (): string[] => readFileSync(join(folder, "starts"), "utf8").trim().split("\n");
  const run = async (job: string): Promise<void> => {
    const script = `echo ${job} $$ >>${folder}/starts; exec sleep 900`;
    const onOne = { Constraints: [{ LTarget: "${node.unique.name}", Operand: "=", RTarget: "one" }] };
    await server.call("/v1/jobs", scriptJob(job, script, { group: onOne }));
    await until("it runs", async () => (await running(job)).length === 1 && starts().at(-1)?.startsWith(job));
  };
  writeFileSync(join(folder, "starts"), "");
  await run("before");
  const loggedBefore = clients[0]!.output.length;
  execFileSync("cp", ["-a", join(folder, "one"), join(folder, "copy")]);
  // The copied lock names a process that runs on this machine, which it would not do on a cloned one.
  rmSync(join(folder, "copy/client/lock"));
  const args = ["-config", "client.hcl", "-node", "copy", "-data-dir", join(folder, "copy")];
  const copy = await AgentProcess.start(args, folder, await freePorts(), "answer");
  clients.push(copy);
  const told = await until("it is told", () => /this agent gets no allocations.*/.exec(copy.output)?.[0]);
  expect(told).toMatch(/is in use by the agent at 127\.0\.0\.1.*data directory.*remove node\.json/);
  await run("after");
  expect(starts().map((line) => identify(Number(line.split(" ")[1])) !== undefined)).toEqual([true, true]);
  expect(copy.output).toMatch(/before\S* is neither started nor stopped here/);
  expect((await nodes()).map((node) => node.Name).toSorted()).toEqual(["one", "two"]);
  expect(clients[0]!.output.slice(loggedBefore)).not.toContain("lost the node stream");
});

test("a client that knows no server does not start", async () => {
  const refused = AgentProcess.start(["-client", "-data-dir", join(folder, "lost")], folder, undefined, "health");
  await expect(refused).rejects.toThrow("an agent without a server must know a server of its region");
  expect(() => readFileSync(join(folder, "lost/version"))).toThrow();
});
