import { beforeEach, expect, test } from "vitest";
import { err, ok, Prng, type Result, Secret } from "#core/base";
import { Node } from "#core/model";
import { empty } from "#core/schema";
import { ManualTime, MemoryLogger } from "#test/clients";
import { Presence } from "./presence.ts";
import type { Heartbeat, Lease, ServerLink } from "#client/link";

let time: ManualTime;
let calls: string[];
let answers: (Result<Lease> | Promise<Result<Lease>>)[];
let lastContactMs: number;
let node: Node;
let presence: Presence;
let abort: AbortController;
let logger: MemoryLogger;
let limitMs: number | undefined;

const lease = ok({ heartbeatTtlMs: 10_000 });

function answer(call: string): Promise<Result<Lease>> {
  calls.push(`${Math.round(time.nowMs() / 1000)} s: ${call}`);
  return Promise.resolve(answers.shift() ?? lease);
}

beforeEach(() => {
  time = new ManualTime();
  calls = [];
  answers = [];
  limitMs = undefined;
  node = empty(Node, { id: "n", name: "one" });
  abort = new AbortController();
  logger = new MemoryLogger();
  const link = {
    register: (registered: Node) => answer(`register ${registered.name}`),
    heartbeat: ({ status }: Heartbeat) => answer(`heartbeat ${status}`),
  } as unknown as ServerLink;
  presence = new Presence({
    link,
    credentials: { nodeId: "n", secretId: new Secret("s") },
    node: () => node,
    clock: time,
    timers: time,
    random: new Prng(1),
    logger,
    signal: abort.signal,
    onReached: (agoMs) => (lastContactMs = time.nowMs() - agoMs),
    silenceLimitMs: () => limitMs,
    onRegistered: () => calls.push("registered"),
  });
});

test("a node registers, reports that it is ready, and then sends heartbeats well before its deadline", async () => {
  presence.start();
  await time.pass(100);
  presence.ready();
  await time.pass(30_000);
  expect(calls.slice(0, 3)).toEqual(["0 s: register one", "registered", "0 s: heartbeat ready"]);
  const beats = calls.slice(3).map((call) => Number.parseInt(call, 10));
  for (const [index, beat] of beats.entries()) expect(beat - (beats[index - 1] ?? 0)).toBeLessThanOrEqual(9);
  expect(beats.length).toBeGreaterThanOrEqual(3);
});

test("a node sends heartbeats more often if an allocation has a short stop_on_client_after", async () => {
  limitMs = 3_000;
  presence.start();
  await time.pass(30_000);
  expect(calls.filter((call) => call.includes("heartbeat")).length).toBeGreaterThanOrEqual(10);
});

test("a node sends a heartbeat at once when a stop_on_client_after appears or gets shorter", async () => {
  presence.start();
  await time.pass(100);
  const beats: number[] = [];
  for (const next of [undefined, 5_000, 5_000, 3_000, 8_000]) {
    [limitMs, calls] = [next, []];
    presence.allocationsChanged();
    await time.pass(10);
    beats.push(calls.length);
  }
  expect(beats).toEqual([0, 1, 0, 1, 0]);
});

test("a node tries less and less often to reach a server that does not answer", async () => {
  answers = Array.from({ length: 8 }, () => err("unavailable", "away"));
  presence.start();
  await time.pass(120_000);
  const tries = calls.filter((call) => call.includes("register one")).map((call) => Number.parseInt(call, 10));
  expect(tries).toHaveLength(9);
  expect(tries[3]).toBeLessThan(3);
  expect((tries[8] ?? 0) - (tries[7] ?? 0)).toBeGreaterThanOrEqual(7);
});

test("the log says when the servers can be reached again", async () => {
  answers = [err("unavailable", "away"), err("unavailable", "away")];
  presence.start();
  await time.pass(60_000);
  expect(logger.lines).toEqual([
    "warn test: registration failed: away {}",
    "warn test: registration failed: away {}",
    "info test: the node is registered",
  ]);
  answers = [err("unavailable", "away")];
  await time.pass(60_000);
  expect(logger.lines.at(-1)).toBe("info test: the node is registered again");
});

test("a node tries again at once when the server answers another request", async () => {
  answers = Array.from({ length: 6 }, () => err("unavailable", "away"));
  presence.start();
  while (answers.length > 0) await time.pass(1_000);
  calls = [];
  presence.reached();
  await time.pass(0);
  expect(calls.at(-1)).toBe("registered");
});

test("a node registers again when the servers no longer know it", async () => {
  presence.start();
  await time.pass(100);
  answers = [err("not_found", "node not found")];
  await time.pass(20_000);
  expect(calls.filter((call) => call === "registered")).toHaveLength(2);
});

test("after a failed heartbeat, a node registers again and is not ready until its reports have arrived", async () => {
  presence.start();
  await time.pass(100);
  presence.ready();
  await time.pass(100);
  calls = [];
  answers = [err("unavailable", "away")];
  await time.pass(20_000);
  const words = calls.map((call) => call.replace(/^\d+ s: /, ""));
  expect(words.slice(0, 4)).toEqual(["heartbeat ready", "register one", "registered", "heartbeat initializing"]);
  presence.ready();
  await time.pass(0);
  expect(calls.at(-1)).toContain("heartbeat ready");
});

test("a node registers again if its process was suspended for longer than its deadline", async () => {
  presence.start();
  await time.pass(100);
  presence.ready();
  await time.pass(100);
  calls = [];
  time.freeze(60_000);
  await time.pass(100);
  expect(calls).toEqual(["60 s: register one", "registered"]);
});

test("a change of the node is registered, even if it happens during a registration", async () => {
  presence.start();
  node = { ...node, name: "two" };
  presence.changed();
  await time.pass(1_000);
  expect(calls).toContain("0 s: register two");
  node = { ...node, name: "three" };
  presence.changed();
  await time.pass(1_000);
  expect(calls).toContain("1 s: register three");
});

test("a node that is stopping sends nothing more", async () => {
  presence.start();
  await time.pass(100);
  abort.abort();
  presence.stop();
  const before = calls.length;
  await time.pass(60_000);
  expect(calls).toHaveLength(before);
});

test("a node with stop_on_client_after tries to reach the servers at least ten times within that limit", async () => {
  limitMs = 30_000;
  answers = Array.from({ length: 100 }, () => err("unavailable", "away"));
  presence.start();
  await time.pass(30_000);
  calls = [];
  await time.pass(30_000);
  expect(calls.length).toBeGreaterThanOrEqual(10);
});

test("a node tries every second while it is about to be marked as down, and less often afterwards", async () => {
  const attemptsIn = async (durationMs: number): Promise<number> => {
    calls = [];
    await time.pass(durationMs);
    return calls.length;
  };
  presence.start();
  answers = Array.from({ length: 100 }, () => err("unavailable", "away"));
  await time.pass(15_000);
  expect(await attemptsIn(15_000)).toBeGreaterThanOrEqual(15);
  expect(await attemptsIn(30_000)).toBeLessThanOrEqual(5);
});

test("a node repeats a registration until the servers have stored it", async () => {
  answers = Array.from({ length: 2 }, () => ok({ heartbeatTtlMs: 60_000, isPending: true }));
  presence.start();
  await time.pass(19_000);
  expect(calls.slice(2)).toEqual([
    "5 s: register one",
    "10 s: register one",
    "registered",
    expect.stringContaining("heartbeat"),
  ]);
});

test.each([
  [4_000, 4_000, true],
  [60_000, 10_000, false],
])("an answer that is read after %i ms counts as a contact after %i ms", async (readMs, contactMs, hasLease) => {
  answers = [new Promise((resolve) => time.after(readMs, () => resolve(lease))), new Promise(() => undefined)];
  presence.start();
  await time.pass(readMs);
  expect([lastContactMs, presence.hasLease]).toEqual([contactMs, hasLease]);
});
