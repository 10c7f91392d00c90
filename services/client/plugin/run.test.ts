import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import type { Exit } from "#core/runner";
import { bootId } from "#client/process";
import { sleep } from "#client/waiting";
import { ManualTime } from "#test/clients";
import type { Plugin } from "./plugin.ts";
import { PluginRun, runRecords } from "./run.ts";

const GONE = err("unavailable", "the plugin has ended");

/** A run whose plugin answers as the test says, and restarts at once after a crash. */
class World {
  readonly time = new ManualTime();
  readonly calls: string[] = [];
  readonly exits: Exit[] = [];
  readonly events: string[] = [];
  readonly run: PluginRun;
  recover: () => Promise<Result<unknown>> = async () => ok({});
  healthAnswerMs = 0;
  readonly finished = new AbortController();
  #process = new AbortController();
  readonly #plugin = {
    channel: this.#connect(),
    connected: async (): Promise<unknown> => this.#plugin.channel,
    context: { timers: this.time, closed: new AbortController().signal, supervisor: { discard: () => undefined } },
  };

  constructor() {
    const folder = mkdtempSync(join(tmpdir(), "drover-run-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const host = { plugin: this.#plugin as unknown as Plugin, records: runRecords(folder, "shell") };
    this.run = new PluginRun("run", { taskId: "task", boot: bootId(), handle: "" }, host);
    this.run.watcher = { exited: (exit) => void this.exits.push(exit), noticed: (text) => void this.events.push(text) };
  }

  crash(): Result<never> {
    this.#process.abort();
    this.#process = new AbortController();
    this.#plugin.channel = this.#connect();
    return GONE;
  }

  #connect(): object {
    const closed = this.#process.signal;
    const call = async ({ name }: { name: string }, _: unknown, { signal = closed } = {}): Promise<Result<unknown>> => {
      this.calls.push(name);
      if (name !== "WaitTask") return name === "RecoverTask" ? this.recover() : ok({});
      await sleep(this.time, Infinity, AbortSignal.any([closed, signal, this.finished.signal]));
      if (this.finished.signal.aborted) return ok({ err: "" });
      return closed.aborted ? GONE : err("cancelled", "Cancelled on client");
    };
    return { closed, call, isHealthy: () => sleep(this.time, this.healthAnswerMs).then(() => !closed.aborted) };
  }

  async confirm(): Promise<Result<void>> {
    const confirmed = this.run.confirm();
    await this.time.pass(400);
    return confirmed;
  }
}

test.each([
  ["crashes", (world: World) => world.crash(), "it keeps ending"],
  ["times out", () => err("timeout", "no answer"), "no answer"],
  ["suggests a retry", () => err("conflict", "the daemon is starting"), "the daemon is starting"],
])("a task is lost after five minutes in which RecoverTask %s, and is killed later", async (_, fail, reason) => {
  const world = new World();
  world.recover = () => sleep(world.time, 20_000).then(() => fail(world));
  void world.run.follow();
  await world.time.pass(299_000);
  expect(world.exits).toEqual([]);
  await world.time.pass(1_000);
  expect(world.exits).toMatchObject([{ unknownCause: expect.stringContaining(reason) }]);
  world.recover = async () => ok({});
  await world.time.pass(50_000);
  expect(world.calls).toContain("StopTask");
});

test("a task that is recovered in time keeps running, and has five minutes again after the next crash", async () => {
  const world = new World();
  void world.run.follow();
  for (let round = 0; round < 2; round++) {
    world.recover = async () => err("conflict", "the daemon is starting");
    world.crash();
    await world.time.pass(200_000);
    world.recover = async () => ok({});
    await world.time.pass(50_000);
  }
  await world.time.pass(600_000);
  expect([world.exits, world.calls.filter((name) => name !== "RecoverTask")]).toEqual([[], ["WaitTask", "WaitTask"]]);
});

test("a task whose exit is never reported ends a minute after its kill timeout, and is destroyed", async () => {
  const world = new World();
  void world.run.follow();
  await world.time.pass(600_000);
  world.run.stop("SIGTERM", 5_000);
  await world.time.pass(64_000);
  expect(world.exits).toEqual([]);
  await world.time.pass(1_000);
  expect(world.exits).toMatchObject([{ unknownCause: expect.stringContaining("has not reported the exit") }]);
  expect(world.calls).toEqual(["RecoverTask", "WaitTask", "StopTask", "DestroyTask"]);
});

test("a task is confirmed only when a new process of the plugin has had time to report its exit", async () => {
  const world = new World();
  void world.run.follow();
  await world.time.pass(5_000);
  expect(await world.confirm()).toEqual(ok(undefined));
  world.crash();
  for (let step = 0; step < 3; step++)
    expect(await world.confirm()).toMatchObject({ failure: { code: "unavailable" } });
  await world.time.pass(1_000);
  expect(await world.confirm()).toEqual(ok(undefined));
});

test.each([
  [0, 100],
  [3_000, 3_800],
])(
  "a task is not confirmed if the health check takes %i ms and its exit follows at %i ms",
  async (healthMs, exitMs) => {
    const world = new World();
    void world.run.follow();
    await world.time.pass(5_000);
    world.healthAnswerMs = healthMs;
    const confirmed = world.run.confirm();
    await world.time.pass(exitMs);
    world.finished.abort();
    await world.time.pass(1_000);
    expect(await confirmed).toMatchObject({ failure: { code: "not_found" } });
  },
);

test("a flood of events is counted instead of passed on", async () => {
  const { run, time, events } = new World();
  for (let count = 1; count <= 500; count++) run.notice(`event ${count}`);
  await time.pass(10_000);
  run.notice("later");
  expect(events.slice(9)).toEqual(["event 10", "490 events were dropped, because the plugin sends too many", "later"]);
});
