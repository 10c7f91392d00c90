import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { err, ok, orThrow } from "#core/base";
import { Allocation, DisconnectStrategy, RestartPolicy, type Task } from "#core/model";
import { events } from "#core/runner";
import { empty } from "#core/schema";
import { AllocRunner, AllocStore } from "#client/alloc";
import type { Driver, ExitTime, RunWatcher } from "#client/driver/contract";
import { allocEnvironment, ManualTime, MemoryLogger } from "#test/clients";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import type { TaskRunner } from "./task-runner.ts";

const SIDECAR: Task["lifecycle"] = { hook: "prestart", sidecar: true };

/** Runs a batch group whose tasks `other` and `main` may not restart. The test decides when their exits are reported. */
async function runPair(lifecycle: Task["lifecycle"], leader = false, maxRunDurationNs: number | null = null) {
  const folder = mkdtempSync(join(tmpdir(), "drover-exits-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [time, logger] = [new ManualTime(), new MemoryLogger()];
  const [watchers, times] = [new Map<string, RunWatcher>(), new Map<string, ExitTime | undefined>()];
  const driver: Partial<Driver> = {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: ({ runId }, watcher) => Promise.resolve({ ok: true, pid: watchers.set(runId, watcher).size }),
    signal: () => Promise.resolve(err("not_found", "the run has ended")),
    release: () => Promise.resolve(),
    exitTimeMs: (runId) => times.get(runId),
  };
  const restartPolicy = empty(RestartPolicy, { attempts: 0, mode: "fail" });
  const tasks = [sampleTask({ name: "other", lifecycle, restartPolicy }), sampleTask({ leader, restartPolicy })];
  const disconnect = empty(DisconnectStrategy, { stopOnClientAfterNs: 60e9 });
  const job = sampleJob({ type: "batch", taskGroups: [sampleGroup({ tasks, disconnect, maxRunDurationNs })] });
  const known = { id: "11111111-0000-4000-8000-000000000000", name: "web.web[0]", taskGroup: "web", job };
  const allocation = empty(Allocation, { ...known, desiredStatus: "run", clientStatus: "pending" });
  const environment = allocEnvironment({ folder, driver, time, boot: "first", node: sampleNode(1), logger });
  const store = new AllocStore({ stateDirectory: folder, timers: time, logger });
  const changed = vi.fn();
  const runner = orThrow(AllocRunner.create(allocation, environment, store, { changed }));
  store.writeAllocation(allocation);
  await time.pass(1_000);
  runner.begin();
  await time.pass(1_000);
  const [other, main] = runner.liveTasks().map(({ runId }) => ({
    exitAt: (exitTime: ExitTime | undefined) => times.set(runId, exitTime),
    report: (code: number, unknownCause?: string) => {
      watchers.get(runId)?.exited({ code, signal: 0, oomKilled: false, unknownCause });
      return time.pass(5_000);
    },
  }));
  return { runner, time, changed, driver: runner.liveTasks()[0]!.driver, other: other!, main: main! };
}

test.each([
  [4_000, 2_000, 0, "complete"],
  [4_000, 4_020, 0, "complete"],
  [4_000, "unknown", 0, "complete"],
  ["unknown", 4_000, 0, "complete"],
  [2_000, 4_000, 0, "failed"],
  [4_000, 2_000, 1, "failed"],
] as const)(
  "a sidecar fails at %s and the main task exits at %s with %i: %s",
  async (otherMs, mainMs, code, status) => {
    const { runner, other, main } = await runPair(SIDECAR);
    other.exitAt(otherMs);
    main.exitAt(mainMs);
    await other.report(1);
    await main.report(code);
    expect([runner.report.status.status, runner.isDone]).toEqual([status, true]);
  },
);

test.each([
  [true, 0, "complete"],
  [true, 1, "failed"],
  [false, 0, "failed"],
])("a main task fails after another one (leader: %s) has exited with %i: %s", async (leader, code, status) => {
  const { runner, other, main } = await runPair(null, leader);
  for (const task of [other, main]) task.exitAt("unknown");
  await other.report(1);
  await main.report(code);
  expect([runner.report.status.status, runner.isDone]).toEqual([status, true]);
});

test("a held failure counts if the later report of the main task shows that it came first", async () => {
  const { runner, other, main } = await runPair(SIDECAR);
  other.exitAt(2_000);
  main.exitAt("unknown");
  await other.report(1);
  main.exitAt(60_000);
  await main.report(0);
  expect(runner.report.status.status).toBe("failed");
});

test("a failure waits for at most a minute for a main task that cannot be recovered", async () => {
  const { runner, time, other } = await runPair(SIDECAR);
  vi.spyOn(runner.templates[1] as TaskRunner, "isUnsure", "get").mockReturnValue(true);
  await other.report(1);
  expect(runner.report.taskStates["other"]?.failed).toBe(false);
  await time.pass(60_000);
  expect(runner.report.taskStates["other"]?.failed).toBe(true);
});

test("a hook of a sidecar does not fail work that has finished unnoticed", async () => {
  const { runner, main } = await runPair(SIDECAR);
  main.exitAt("unknown");
  (runner.templates[0] as TaskRunner).fail(events.killingFailed("Vault: the token has expired"));
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a failure stops waiting if the driver no longer expects the other exit", async () => {
  const { runner, time, other, main } = await runPair(SIDECAR);
  main.exitAt("unknown");
  await other.report(1);
  main.exitAt(undefined);
  await time.pass(1_000);
  expect(runner.report.taskStates["other"]?.failed).toBe(true);
});

test.each([
  { code: 137, cause: undefined, isKill: true },
  { code: -1, cause: "the shell was killed", isKill: true },
  { code: 1, cause: undefined, isKill: false },
])("only the watchdog's kill of a poststart task leaves finished work complete: $code", async (each) => {
  const { runner, other, main } = await runPair({ hook: "poststart", sidecar: false });
  await main.report(0);
  other.exitAt("unknown");
  runner.giveUp();
  await other.report(each.code, each.cause);
  expect(runner.report.status.status).toBe(each.isKill ? "complete" : "failed");
  expect(JSON.stringify(runner.report.taskStates).includes("stop_on_client_after")).toBe(each.isKill);
});

const AWAY = err("unavailable", "the daemon does not answer");
const requests = [
  ["restart", (task: TaskRunner) => void task.restart("a template has changed"), "Restart Signaled"],
  ["failure", (task: TaskRunner) => task.fail(events.killingFailed("Vault: the token has expired")), "Killing"],
] as const;

test.each(requests)("a %s spares work that has finished while its driver was away", async (_, request) => {
  const { runner, time, driver, main } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(AWAY);
  request(runner.templates[1] as TaskRunner);
  await time.pass(5_000);
  driver.confirm = () => Promise.resolve(err("not_found", "the container has ended"));
  await time.pass(5_000);
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test.each(requests)("a %s waits until the driver finds the task running", async (_, request, type) => {
  const { runner, time, driver } = await runPair(SIDECAR);
  const count = () => runner.report.taskStates["main"]?.events?.filter((event) => event.type === type).length;
  const confirm = vi.fn<NonNullable<Driver["confirm"]>>().mockResolvedValue(AWAY);
  driver.confirm = confirm;
  for (let repeat = 0; repeat < 100; repeat++) request(runner.templates[1] as TaskRunner);
  await time.pass(500);
  expect([count(), confirm.mock.calls.length]).toEqual([0, 1]);
  confirm.mockResolvedValue(ok(undefined));
  await time.pass(1_000);
  expect(count()).toBeGreaterThan(0);
});

test("the node waits only a minute for an exit status from an absent driver, and the work still counts", async () => {
  const { runner, time, changed, driver, main } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(AWAY);
  main.exitAt("unknown");
  runner.giveUp();
  expect(runner.holdsUpNode()).toBe(true);
  await time.pass(59_000);
  expect(runner.holdsUpNode()).toBe(true);
  changed.mockClear();
  await time.pass(1_000);
  expect([runner.holdsUpNode(), changed.mock.calls.length]).toEqual([false, 1]);
  runner.stopIfUnwanted();
  await time.pass(600_000);
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test.each(["loss", "time limit"])(
  "after a %s, a late exit status keeps another main task for only a minute",
  async (cause) => {
    const { runner, time, driver, main } = await runPair(null, false, cause === "loss" ? null : 5e9);
    const lastEvents = () => ["other", "main"].map((name) => runner.report.taskStates[name]?.events?.at(-1)?.type);
    driver.confirm = (runId) => Promise.resolve(runId.includes("main") ? AWAY : ok(undefined));
    main.exitAt("unknown");
    if (cause === "loss") runner.giveUp();
    await time.pass(30_000);
    expect(lastEvents()).toEqual(["Started", "Started"]);
    await time.pass(40_000);
    expect(lastEvents()).toEqual(["Killing", "Started"]);
  },
);

test("a late exit status of the only main task does not let the time limit pass", async () => {
  const { runner, time, driver, main } = await runPair(SIDECAR, false, 5e9);
  driver.confirm = () => Promise.resolve(AWAY);
  main.exitAt("unknown");
  await time.pass(600_000);
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a restart is dropped if the task exits while its driver is being asked", async () => {
  const { runner, time, driver, main } = await runPair(SIDECAR);
  driver.confirm = () => new Promise((resolve) => time.after(100, () => resolve(ok(undefined))));
  runner.restart("main");
  await time.pass(50);
  main.exitAt("unknown");
  await time.pass(100);
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a stop goes ahead as soon as an absent driver is back", async () => {
  const { runner, time, driver } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(AWAY);
  runner.stop(false);
  await time.pass(5_000);
  driver.confirm = () => Promise.resolve(ok(undefined));
  await time.pass(2_000);
  expect(runner.report.taskStates["main"]?.events?.at(-1)?.type).toBe("Killing");
});

test("a failure waits only a minute for an exit status from an absent driver", async () => {
  const { runner, time, driver, other, main } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(AWAY);
  main.exitAt("unknown");
  await other.report(1);
  expect(runner.report.taskStates["other"]?.failed).toBe(false);
  await time.pass(60_000);
  expect(runner.report.taskStates["other"]?.failed).toBe(true);
});

test("a stop spares work whose exit only its driver can find out", async () => {
  const { runner, time, driver, main } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(AWAY);
  runner.update({ ...runner.allocation, clientStatus: "lost", desiredStatus: "stop" });
  await time.pass(5_000);
  await main.report(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test.each([
  ["finds the task running", ok(undefined), 0],
  ["has been away for a minute", AWAY, 60_000],
  ["has not reported the exit for a minute", err("not_found", "the task has ended"), 60_000],
])("a stop goes ahead when the driver %s", async (_, answer, waitMs) => {
  const { runner, time, driver } = await runPair(SIDECAR);
  driver.confirm = () => Promise.resolve(answer);
  runner.stop(false);
  await time.pass(waitMs);
  expect(runner.report.taskStates["main"]?.events?.at(-1)?.type).toBe("Killing");
});
