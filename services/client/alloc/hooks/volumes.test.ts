import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { err, ok, orThrow } from "#core/base";
import { Allocation, EphemeralDisk, type TaskGroup, VolumeRequest } from "#core/model";
import { empty } from "#core/schema";
import type { Driver, RunWatcher } from "#client/driver/contract";
import { allocEnvironment, ManualTime, MemoryLogger } from "#test/clients";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { AllocRunner } from "../runner.ts";
import { AllocStore } from "../store.ts";

const FIRST = "11111111-0000-4000-8000-000000000000";
const SECOND = "22222222-0000-4000-8000-000000000000";
const withPoststop = [sampleTask(), sampleTask({ name: "after", lifecycle: { hook: "poststop", sidecar: false } })];
const volumes = {
  data: empty(VolumeRequest, { name: "data", type: "host", source: "data", accessMode: "single-node-single-writer" }),
};

let folder: string;
let time: ManualTime;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "drover-held-"));
  time = new ManualTime();
  await time.pass(1_000);
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Returns a driver whose tasks run until they get a signal. */
function obedientDriver(): Partial<Driver> {
  const watchers = new Map<string, RunWatcher>();
  const watch = (runId: string, watcher: RunWatcher) => (watchers.set(runId, watcher), { pid: 1 });
  return {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: async ({ runId }, watcher) => ({ ok: true, ...watch(runId, watcher) }),
    recover: async (runId, watcher) => ok(watch(runId, watcher)),
    signal: async (runId) => ok(watchers.get(runId)?.exited({ code: 0, signal: 0, oomKilled: false })),
    release: async () => undefined,
  };
}

/** Starts an agent that knows only what is on disk. Its `run` begins an allocation or takes it over. */
function agent() {
  const logger = new MemoryLogger();
  const surroundings = { folder, driver: obedientDriver(), time, boot: "first", node: sampleNode(1), logger };
  const environment = allocEnvironment(surroundings);
  const { holders } = environment.volumes;
  orThrow(holders.load(logger));
  const store = new AllocStore({ stateDirectory: folder, timers: time, logger });
  const stored = orThrow(store.readAll());
  async function run(id: string, group: Partial<TaskGroup> = { volumes }): Promise<AllocRunner> {
    const job = sampleJob({ taskGroups: [sampleGroup(group)] });
    const known = { id, name: "web.web[0]", taskGroup: "web", job, previousAllocation: id === SECOND ? FIRST : "" };
    const allocation = empty(Allocation, { ...known, desiredStatus: "run", clientStatus: "pending" });
    const progress = stored.find((each) => each.allocation.id === id)?.progress;
    const runner = orThrow(AllocRunner.create(allocation, environment, store, { changed: () => undefined }, progress));
    if (progress === undefined) store.writeAllocation(allocation);
    if (progress === undefined) runner.begin();
    else if (!runner.isDone) runner.resume();
    await time.pass(1_000);
    return runner;
  }
  return { holders, csi: environment.volumes.csi, run };
}

async function stop(runner: AllocRunner): Promise<void> {
  runner.stop(true);
  await time.pass(1_000);
}

test("an allocation can be removed, and its volume stays free, if the release cannot be written", async () => {
  const runner = await agent().run(FIRST);
  mkdirSync(join(folder, "volume-holders.json.new"));
  await stop(runner);
  expect(await runner.undoHooks()).toEqual(ok(undefined));
  runner.detach();
  const next = agent();
  expect(next.holders.holderOf("data")).toBe(FIRST);
  await next.run(FIRST);
  expect(next.holders.holderOf("data")).toBeUndefined();
});

test.each([
  ["a volume", { volumes }],
  ["its data", { ephemeralDisk: empty(EphemeralDisk, { migrate: true, sizeMb: 10 }) }],
])("an allocation that is stopped while it waits for %s ends without its poststop task", async (_, group) => {
  const { run } = agent();
  await run(FIRST);
  const waiting = await run(SECOND, { ...group, tasks: withPoststop });
  expect(waiting.report.status.status).toBe("pending");
  await stop(waiting);
  await expect.poll(() => waiting.isDone, { timeout: 3_000 }).toBe(true);
  expect(waiting.report.taskStates["after"]?.startedAtMs ?? 0).toBe(0);
  expect(waiting.report.taskStates["after"]?.events?.at(-1)?.displayMessage).toContain("the main tasks have ended");
});

test("a poststop task runs with the volume that its allocation holds", async () => {
  const { run, holders } = agent();
  const runner = await run(FIRST, { volumes, tasks: withPoststop });
  await run(SECOND);
  await stop(runner);
  expect([runner.report.taskStates["after"]?.state, holders.holderOf("data")]).toEqual(["running", FIRST]);
});

test.each([[["volume-holders.json"]], [[`hooks/${FIRST}.json`]], [["volume-holders.json", `hooks/${FIRST}.json`]]])(
  "a writer keeps its volume until it ends, and no longer, after damage to %j",
  async (files) => {
    const earlier = agent();
    for (const runner of [await earlier.run(FIRST), await earlier.run(SECOND)]) runner.detach();
    for (const file of files) writeFileSync(join(folder, file), "");
    const { run } = agent();
    // An agent takes over all its allocations in one turn, and the one that waits may come first.
    const [second, first] = await Promise.all([run(SECOND), run(FIRST)]);
    expect(second.report.status.status).toBe("pending");
    await stop(first);
    expect(second.report.status.status).toBe("running");
  },
);

test("a poststop task waits only for a limited time for a CSI volume that its allocation never got", async () => {
  const { csi, run } = agent();
  vi.spyOn(csi, "mount").mockImplementation((_, signal) =>
    once(signal, "abort").then(() => err("cancelled", "stopped")),
  );
  const data = empty(VolumeRequest, { name: "data", type: "csi", source: "data" });
  const runner = await run(FIRST, { volumes: { data }, tasks: withPoststop });
  await stop(runner);
  expect(runner.isDone).toBe(false);
  await time.pass(120_000);
  expect(runner.isDone).toBe(true);
});
