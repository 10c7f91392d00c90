import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Secret } from "#core/base";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import type { ConsulAddress } from "./address.ts";
import { Relay } from "./relay.ts";
import { SharedTransport } from "./shared-transport.ts";
import { type ConsulRequest, NpmTransport } from "./transport.ts";

/** Stands in for a Consul agent. It never answers blocking queries, and answers everything else immediately. */
let agent: Server;
let asked: string[];
let folder: string;
let relay: Relay;

beforeEach(async () => {
  asked = [];
  agent = createServer(({ url = "", headers }, answer) => {
    if (url.startsWith("/v1/status")) return void answer.end("[]");
    asked.push(`${String(headers["x-consul-token"])} ${url}`);
    if (!url.includes("wait=")) answer.setHeader("x-consul-index", "7").end('"now"');
  });
  await new Promise<void>((resolve) => void agent.listen(0, "127.0.0.1", resolve));
  folder = mkdtempSync(join(tmpdir(), "drover-relay-"));
  const listening = await Relay.listen(join(folder, "relay"), addressOf(), {
    clock: systemClock,
    timers: systemTimers,
  });
  if (!listening.ok) throw new Error(listening.failure.message);
  relay = listening.value;
});
afterEach(() => {
  relay.close();
  agent.close();
  agent.closeAllConnections();
  rmSync(folder, { recursive: true });
});

function addressOf(): ConsulAddress {
  const { port } = agent.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, socketPath: undefined, token: undefined, tls: undefined };
}

/** Creates a client that stands in for another process on this machine. */
function client(token: string): NpmTransport {
  const socketPath = join(folder, "relay");
  return new NpmTransport({ url: "http://localhost", socketPath, token: new Secret(token), tls: undefined });
}

function waiting(name: string): ConsulRequest {
  return { method: "GET", path: `/health/service/${name}`, query: { index: "7", wait: "30000ms" } };
}

test("equal blocking queries are sent once for each token", async () => {
  const clients = ["a", "a", "b"].map(client);
  for (const each of clients) void each.send(waiting("api"));
  await expect.poll(() => asked.length).toBe(2);
  // If the relay had passed on a third query, that would arrive before this later request is answered.
  expect(await clients[0]?.send({ method: "GET", path: "/agent/self" })).toMatchObject({ value: { text: '"now"' } });
  expect(asked.toSorted()).toEqual([
    "a /v1/agent/self",
    "a /v1/health/service/api?index=7&wait=30000ms",
    "b /v1/health/service/api?index=7&wait=30000ms",
  ]);
  for (const each of clients) each.close();
});

test("when the agent accepts no more connections, further queries are answered with the current state", async () => {
  agent.maxConnections = 4;
  const one = client("a");
  const answers = Array.from({ length: 8 }, (_, at) => one.send(waiting(`s${at}`)));
  const first = await Promise.race(answers);
  expect(first).toMatchObject({ ok: true, value: { text: '"now"', headers: { "x-consul-index": "7" } } });
  expect(await one.send({ method: "PUT", path: "/agent/check/update/x" })).toMatchObject({ ok: true });
  one.close();
});

test("the relay passes on basic authentication", async () => {
  const options = { folder, mayRelay: true, clock: systemClock, timers: systemTimers, random: systemRandom };
  const shared = new SharedTransport({ ...addressOf(), basicAuth: new Secret("user:word") }, options);
  const seen: unknown[] = [];
  agent.on("request", ({ url, headers }) => url === "/v1/agent/self" && seen.push(headers.authorization));
  await shared.send({ method: "GET", path: "/agent/self" });
  shared.close();
  expect(seen).toEqual([`Basic ${btoa("user:word")}`]);
});

test("an error names the agent that does not answer, and not the relay", async () => {
  const options = { folder, mayRelay: true, clock: systemClock, timers: systemTimers, random: systemRandom };
  const shared = new SharedTransport(addressOf(), options);
  const answer = await shared.send({ ...waiting("api"), timeoutMs: 50 });
  expect(answer).toMatchObject({
    failure: { message: `Consul at ${addressOf().url}: no answer within 0.05 s (/health/service/api)` },
  });
  shared.close();
});

test("a quick restart of the agent does not look like the removal of a service", async () => {
  agent.removeAllListeners("request").on("request", ({ url = "", socket }, answer) => {
    if (url.includes("wait=")) socket.destroy();
    else answer.writeHead(404).end();
  });
  const one = client("a");
  const query = { hash: "abc", wait: "30000ms" };
  expect(await one.send({ method: "GET", path: "/agent/service/web", query })).toMatchObject({
    value: { status: 502 },
  });
  expect(await one.send(waiting("missing"))).toMatchObject({ value: { status: 404 } });
  one.close();
});
