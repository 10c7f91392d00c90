import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { ManualTime } from "#test/clients";
import type { ConsulAnswer, ConsulRequest, Transport } from "./transport.ts";
import { Watches } from "./watches.ts";

/** Answers queries without an index immediately and lets the others block. It counts the open queries. */
class CountingTransport implements Transport {
  open = 0;
  openMax = 0;

  send({ query = {}, path, signal }: ConsulRequest): Promise<Result<ConsulAnswer>> {
    this.open++;
    this.openMax = Math.max(this.openMax, this.open);
    const answer = ok({ status: 200, headers: { "x-consul-index": "7" }, text: JSON.stringify(path) });
    return new Promise((resolve) => {
      const done = (): void => {
        this.open--;
        resolve(answer);
      };
      if (query["index"] === undefined) setImmediate(done);
      else signal?.addEventListener("abort", done, { once: true });
    });
  }

  close(): void {}
}

test("250 queries are all answered, with about a hundred open requests at most", async () => {
  const transport = new CountingTransport();
  const watches = new Watches({ transport, clock: systemClock, timers: systemTimers, random: systemRandom });
  const answered = new Set<string>();
  const all = Array.from({ length: 250 }, (_, at) => `/q/${at}`);
  await new Promise<void>((resolve) => {
    for (const path of all)
      watches.watch(
        { path, by: "index" },
        {
          changed: ({ text }) => {
            answered.add(text ?? "");
            if (answered.size === all.length) resolve();
          },
          degraded: () => undefined,
          recovered: () => undefined,
        },
      );
  });
  expect(watches.size).toBe(250);
  expect(transport.openMax).toBeLessThanOrEqual(102);
  watches.close();
});

interface ScriptedAnswer {
  readonly index: number;
  readonly text: string;
}

/** Gives the answers of a script in order and records how each was requested. After the last one it blocks. */
class ScriptedTransport implements Transport {
  readonly asked: string[] = [];
  readonly #script: (ScriptedAnswer | "away")[];

  constructor(script: (ScriptedAnswer | "away")[]) {
    this.#script = script;
  }

  send({ query = {} }: ConsulRequest): Promise<Result<ConsulAnswer>> {
    this.asked.push(query["consistent"] === undefined ? `index=${String(query["index"])}` : "consistent");
    const next = this.#script.shift();
    if (next === undefined) return new Promise(() => undefined);
    if (next === "away") return Promise.resolve(err("unavailable", "away"));
    return Promise.resolve(ok({ status: 200, headers: { "x-consul-index": String(next.index) }, text: next.text }));
  }

  close(): void {}
}

/** Watches a scripted query until `asks` requests were sent. Returns them, and the calls that the observer got. */
async function heard(script: (ScriptedAnswer | "away")[], asks: number): Promise<{ said: string[]; asked: string[] }> {
  const transport = new ScriptedTransport(script);
  const watches = new Watches({ transport, clock: systemClock, timers: systemTimers, random: systemRandom });
  const said: string[] = [];
  const observer = {
    changed: ({ text }: { text: string | undefined }) => void said.push(text ?? "404"),
    degraded: () => void said.push("degraded"),
    recovered: () => void said.push("recovered"),
  };
  watches.watch({ path: "/health/connect/api", by: "index" }, observer);
  await expect.poll(() => transport.asked.length).toBe(asks);
  watches.close();
  return { said, asked: transport.asked };
}

test("after a failure the next query is consistent, because a new leader may still be loading its state", async () => {
  const script = [{ index: 7, text: "two" }, "away" as const, { index: 7, text: "two" }, { index: 8, text: "three" }];
  expect(await heard(script, 5)).toEqual({
    asked: ["consistent", "index=7", "consistent", "index=7", "index=8"],
    said: ["two", "degraded", "recovered", "three"],
  });
});

test("an answer with a lower index counts only after a consistent query confirms it", async () => {
  expect(
    await heard(
      [
        { index: 7, text: "two" },
        { index: 1, text: "none" },
        { index: 7, text: "two" },
      ],
      4,
    ),
  ).toEqual({
    asked: ["consistent", "index=7", "consistent", "index=7"],
    said: ["two"],
  });
  expect(
    await heard(
      [
        { index: 7, text: "two" },
        { index: 3, text: "one" },
        { index: 3, text: "one" },
      ],
      4,
    ),
  ).toEqual({
    asked: ["consistent", "index=7", "consistent", "index=3"],
    said: ["two", "one"],
  });
});

const ignore = (): void => undefined;
const deaf = { changed: ignore, degraded: ignore, recovered: ignore };

function manualWatches(send: Transport["send"]) {
  const time = new ManualTime();
  const transport = { send, close: ignore };
  return { time, watches: new Watches({ transport, clock: time, timers: time, random: systemRandom }) };
}

test.each(["new", "old"])("an observer that joins just before the answer %j gets it once", async (next) => {
  let answer: (text: string) => void = ignore;
  const { time, watches } = manualWatches(
    () => new Promise((resolve) => (answer = (text) => resolve(ok({ status: 200, headers: {}, text })))),
  );
  watches.watch({ path: "/kv/a", by: "index" }, deaf);
  answer("old");
  await time.pass(0);
  const said: unknown[] = [];
  watches.watch({ path: "/kv/a", by: "index" }, { ...deaf, changed: ({ text }) => void said.push(text) });
  answer(next);
  await time.pass(0);
  expect(said).toEqual([next]);
});

test("a polled query pauses after failures", async () => {
  let asked = 0;
  const { time, watches } = manualWatches(async ({ path }) => {
    if (path !== "/kv/100") return new Promise<never>(ignore);
    asked++;
    return err("unavailable", "away");
  });
  for (let count = 0; count <= 100; count++) watches.watch({ path: `/kv/${count}`, by: "index" }, deaf);
  await time.pass(60_000);
  expect(asked).toBeGreaterThan(7);
  expect(asked).toBeLessThan(22);
});

test("cancelled queries count as connections until Consul has ended them", async () => {
  let blocked = 0;
  const { time, watches } = manualWatches(async ({ query = {} }) => {
    if (query["index"] === undefined) return ok({ status: 200, headers: {}, text: "value" });
    blocked++;
    return new Promise<never>(ignore);
  });
  const watchAll = () =>
    Array.from({ length: 100 }, (_, at) => watches.watch({ path: `/kv/${at}`, by: "index" }, deaf));
  for (let restarts = 0; restarts < 3; restarts++) {
    const all = watchAll();
    await time.pass(2_000);
    for (const watch of all) watch[Symbol.dispose]();
  }
  expect(blocked).toBe(150);
  watchAll();
  await time.pass(40_000);
  expect(blocked).toBe(250);
});

test("the hanging queries of one owner do not delay the polls of another, and a shared query is polled once", async () => {
  let asked = 0;
  const { time, watches } = manualWatches(async ({ path }) => {
    if (path !== "/kv/small") return new Promise<never>(ignore);
    asked++;
    return ok({ status: 200, headers: {}, text: "value" });
  });
  for (let count = 0; count < 1000; count++) watches.watch({ path: `/kv/${count}`, by: "index" }, deaf, "large");
  for (const owner of ["large", "a", "b"]) watches.watch({ path: "/kv/small", by: "index" }, { ...deaf }, owner);
  await time.pass(0);
  expect(asked).toBe(1);
  await time.pass(3_500);
  expect(asked).toBe(4);
});

test("owners get equal shares of the connections once the running blocking queries have returned", async () => {
  const open = new Set<string>();
  const { time, watches } = manualWatches(async ({ path, query = {} }) => {
    if (query["index"] !== undefined) {
      open.add(path);
      await new Promise<void>((resolve) => void time.after(30_000, resolve));
      open.delete(path);
    }
    return ok({ status: 200, headers: {}, text: "value" });
  });
  for (const owner of ["first", "second"]) {
    for (let count = 0; count < 120; count++) watches.watch({ path: `/${owner}/${count}`, by: "index" }, deaf, owner);
    await time.pass(100);
  }
  await time.pass(35_000);
  expect([open.size, [...open].filter((path) => path.startsWith("/second")).length]).toEqual([100, 50]);
});
