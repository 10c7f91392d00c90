import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AllocRow, checkout, drover, scriptJob, until } from "#test/support";

/** The cluster also uses the ports after this one, so this port lies above the range that other tests use. */
const port = ["-http-port", String(19_100 + 50 * randomInt(16))];
const cluster = spawn(process.execPath, [join(checkout, "bin/drover"), "cluster", "-clients", "1", ...port]);
const exited = once(cluster, "exit");
let output = "";
for (const stream of [cluster.stdout, cluster.stderr])
  stream.on("data", (chunk: Buffer) => (output += chunk.toString()));

const SERVERS = ["server-1", "server-2", "server-3"];
const printed = (label: string): string => new RegExp(`${label}[= ]+(\\S+)`).exec(output)?.[1] ?? "";
const act = (action: string, name: string) => drover(["cluster", action, ...port, name], tmpdir());

async function send(name: string, path: string, body?: object) {
  const headers = { "X-Nomad-Token": printed("DROVER_TOKEN") };
  const ca = readFileSync(printed("DROVER_CACERT"));
  const sent = request(printed(name) + path, { method: body ? "PUT" : "GET", headers, ca, agent: false });
  const [answer] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
  return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
}

beforeAll(async () => {
  await until("the cluster starts", () => output.includes("Ctrl-C") || cluster.exitCode !== null, 110_000);
  expect(output).toContain("The cluster is ready");
});

afterAll(async () => {
  cluster.kill("SIGINT");
  await exited;
});

test("a leader that is cut off answers only stale reads, and answers other reads once it is reconnected", async () => {
  await send("client-1", "/v1/var/state", { Items: { value: "before" } });
  const rpcPort = Number(/:(\d+)/.exec((await send("server-1", "/v1/status/leader")).body)?.[1]);
  const leader = SERVERS.find((name) => printed(name).endsWith(`:${rpcPort - 1}`)) ?? "";
  const follower = SERVERS.find((name) => name !== leader) ?? "";
  expect((await act("cut", leader)).code).toBe(0);
  const refused = send(leader, "/v1/var/state");
  await until(
    "the others write",
    async () => (await send(follower, "/v1/var/state", { Items: { value: "after" } })).status === 200,
  );
  expect(await refused).toMatchObject({ status: 500, body: "No cluster leader" });
  const stale = await send(leader, "/v1/var/state?stale");
  expect(stale.body).toContain("before");
  expect(stale.headers["x-nomad-knownleader"]).toBe("false");
  expect(Number(stale.headers["x-nomad-lastcontact"])).toBeGreaterThan(0);
  await act("heal", leader);
  await until("it has the new value", async () => (await send(leader, "/v1/var/state")).body.includes("after"));
});

test("an agent can be killed and started again", async () => {
  expect(await act("kill", "client-1")).toEqual({ code: 0, out: "client-1 was killed\n" });
  await expect(send("client-1", "/v1/jobs")).rejects.toThrow("ECONNREFUSED");
  await act("start", "client-1");
  await until("it answers", () => send("client-1", "/v1/jobs").catch(() => false));
});

test("Ctrl-C stops the tasks and removes the files", async () => {
  await send("server-2", "/v1/jobs", scriptJob("sleeper", "echo $$; exec sleep 600"));
  const pid = await until("the task runs", async () => {
    const [alloc] = JSON.parse((await send("server-3", "/v1/allocations")).body) as AllocRow[];
    const log = await send("server-3", `/v1/client/fs/logs/${alloc?.ID}?task=main&type=stdout&plain=true`);
    return Number(log.body) || undefined;
  });
  cluster.kill("SIGINT");
  expect(await exited).toEqual([0, null]);
  expect(() => process.kill(pid, 0)).toThrow("ESRCH");
  expect(existsSync(dirname(printed("logs are in")))).toBe(false);
});
