import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-hostile-teams-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
  await Promise.all(["shop", "other", "deleted"].map((name) => put("namespace", { Name: name })));
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function put(path: string, body: object): Promise<string> {
  return (await fetch(`${agent.address}/v1/${path}`, { method: "PUT", body: JSON.stringify(body) })).text();
}

test.concurrent("a job cannot hide a setting from the servers by interpolating the setting's name", async () => {
  const task = { Config: { "comm${meta.none}and": "/bin/true" } };
  await agent.call("/v1/jobs", scriptJob("hidden", "", { type: "batch", task }));
  const rows = () => agent.call<AllocRow[]>("/v1/job/hidden/allocations");
  await until("the end of the task", async () =>
    (await rows()).some((row) => /complete|failed/.test(row.ClientStatus)),
  );
  expect(JSON.stringify(await rows())).toContain("raw_exec has no setting");
});

test.concurrent("a job cannot take the id of another scaling policy", async () => {
  const register = async (namespace: string, id = "") => {
    const group = { Scaling: { ID: id, Min: 0, Max: 1 } };
    await agent.call(`/v1/jobs?namespace=${namespace}`, scriptJob("scaled", "", { count: 0, group }));
    return (await agent.call<{ ID: string }[]>(`/v1/scaling/policies?namespace=${namespace}`))[0]?.ID;
  };
  const id = await register("default");
  expect(await register("other", id)).not.toBe(id);
  expect(await register("default", id)).toBe(id);
});

test.concurrent("a job of a deleted namespace cannot be scaled", async () => {
  await agent.call("/v1/jobs?namespace=deleted", scriptJob("left", "true", { type: "batch", count: 0 }));
  await until(
    "the deletion",
    async () => (await fetch(`${agent.address}/v1/namespace/deleted`, { method: "DELETE" })).ok,
  );
  expect(await put("job/left/scale?namespace=deleted", { Count: 3, Target: { Group: "work" } })).toContain(
    "nonexistent namespace",
  );
});

test.concurrent("the policy in docs/teams.md refuses long shutdown delays and poststop tasks", async () => {
  const guide = readFileSync(new URL("../../docs/teams.md", import.meta.url), "utf8");
  const policy = { Name: "shop", Policy: /# shop.policy.hcl[^`]+/.exec(guide)?.[0], Namespaces: ["shop"] };
  await put("admission/policy/shop", { ...policy, EnforcementLevel: "hard-mandatory" });
  const register = (more: object) => put("jobs?namespace=shop", scriptJob("slow", "", { count: 0, ...more }));
  const main = { Name: "main", Driver: "exec", LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 } };
  const after = { ...main, Name: "after", Lifecycle: { Hook: "poststop" } };
  expect(await register({ group: { ShutdownDelay: 11e9 } })).toContain("short-shutdown");
  expect(await register({ task: { ShutdownDelay: 11e9 } })).toContain("short-shutdown");
  expect(await register({ group: { Tasks: [main, after] } })).toContain("no-poststop");
  expect(await register({ task: { ShutdownDelay: 10e9 } })).toContain("EvalID");
});

/** Sends all requests at once, and returns the number of answers that arrive before the connection ends. */
function pipelined(path: string, count: number): Promise<number> {
  const { hostname, port } = new URL(agent.address);
  const head = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n`;
  const socket = connect(Number(port), hostname).on("error", () => undefined);
  let received = "";
  socket.on("data", (bytes: Buffer) => (received += bytes.toString()));
  socket.write(`${head}\r\n`.repeat(count - 1).concat(head, "Connection: close\r\n\r\n"));
  return new Promise((resolve) => socket.once("close", () => resolve(received.split("HTTP/1.1 200").length - 1)));
}

test.concurrent("one connection cannot pipeline many blocking queries", async () => {
  expect(await pipelined("/v1/namespaces", 17)).toBe(17);
  expect(await pipelined("/v1/namespaces?index=999999&wait=2s", 18)).toBe(0);
});

test.runIf(process.platform === "linux")("a caller with expensive filters does not hold up another", async () => {
  const filter = encodeURIComponent(Array(49).fill('Name matches "a{1000}"').join(" or "));
  const port = Number(new URL(agent.address).port);
  const open = (localAddress: string): Socket => connect({ host: "127.0.0.1", port, localAddress });
  const ask = (socket: Socket, path: string): Promise<unknown> => {
    socket.write(`GET /v1/${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    return once(socket, "data");
  };
  const [other, flood] = [open("127.0.0.1"), Array.from({ length: 190 }, () => open("127.0.0.2"))];
  await Promise.all([other, ...flood].map((socket) => ask(socket, "regions")));
  let answered = 0;
  for (const socket of flood) void ask(socket, `node/pools?prefix=none&filter=${filter}`).then(() => answered++);
  await ask(other, "regions");
  for (const socket of [other, ...flood]) socket.destroy();
  expect(answered).toBeLessThan(120);
});
