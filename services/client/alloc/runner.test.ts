import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { err, type Logger, ok } from "#core/base";
import {
  Allocation,
  type Job,
  MigrateStrategy,
  RestartPolicy,
  Service,
  ServiceCheck,
  type TaskGroup,
} from "#core/model";
import { events } from "#core/runner";
import { empty } from "#core/schema";
import { Prober } from "#client/checks";
import { AllocRunner, AllocStore } from "#client/alloc";
import type { Driver, RunWatcher } from "#client/driver/contract";
import { sleep } from "#client/waiting";
import { allocEnvironment, ManualTime } from "#test/clients";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { taskApi } from "./hooks/task-api.ts";
import type { TaskRunner } from "./task-runner.ts";

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "drover-runner-"))));
afterEach(() => rmSync(folder, { recursive: true }));

const quiet: Logger = { log: () => undefined, child: () => quiet };

/** Runs an allocation, or continues the one that an earlier agent has left in the folder. */
function runWith(driver: Partial<Driver>, time: ManualTime, job = sampleJob(), boot = "first"): AllocRunner {
  const environment = allocEnvironment({ folder, driver, time, boot, node: sampleNode(1), logger: quiet });
  const known = { id: "11111111-0000-4000-8000-000000000000", name: "web.web[0]", taskGroup: "web", job };
  const allocation = empty(Allocation, { ...known, desiredStatus: "run", clientStatus: "pending" });
  const store = new AllocStore({ stateDirectory: folder, timers: time, logger: quiet });
  const stored = store.readAll();
  const progress = stored.ok ? stored.value[0]?.progress : undefined;
  const created = AllocRunner.create(allocation, environment, store, { changed: () => undefined }, progress);
  if (!created.ok) throw new Error(created.failure.message);
  if (progress === undefined) store.writeAllocation(allocation);
  if (progress === undefined) created.value.begin();
  else created.value.resume();
  return created.value;
}

test("a driver that throws fails the task and not the agent", async () => {
  const time = new ManualTime();
  const start: Driver["start"] = () => Promise.reject(new TypeError("x is null"));
  const runner = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", start }, time);
  await time.pass(1_000);
  expect(runner.report.status.status).toBe("failed");
  const told = runner.report.taskStates["main"]?.events?.map((event) => event.displayMessage);
  expect(told).toContain("the client cannot start the task: x is null");
});

test("a task is not considered ended while its supervisor cannot be reached", async () => {
  const time = new ManualTime();
  const begun = runWith(
    { name: "raw_exec", defaultKillSignal: "SIGINT", start: () => Promise.resolve({ ok: true, pid: 1 }) },
    time,
  );
  await time.pass(1_000);
  begun.detach();
  const answer = { isThere: false };
  const recover: Driver["recover"] = () =>
    Promise.resolve(answer.isThere ? ok({ pid: 1 }) : err("timeout", "the supervisor did not answer"));
  const runner = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", recover }, time);
  for (let second = 0; second < 60; second++) await time.pass(1_000);
  expect([runner.report.status.status, runner.isUnsure]).toEqual(["running", true]);
  answer.isThere = true;
  await time.pass(1_000);
  expect([runner.report.status.status, runner.isUnsure]).toEqual(["running", false]);
});

test("an agent that stops while it takes over a task does not ask about the task again", async () => {
  const time = new ManualTime();
  const start: Driver["start"] = () => Promise.resolve({ ok: true, pid: 1 });
  const begun = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", start }, time);
  await time.pass(1_000);
  begun.detach();
  let asked = 0;
  const recover: Driver["recover"] = () => {
    asked++;
    return Promise.resolve(err("unavailable", "the agent is stopping"));
  };
  runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", recover }, time).detach();
  await time.pass(10_000);
  expect(asked).toBe(1);
});

test.each([
  ["gets one signal", 0, true, 0],
  ["gets its signal later if the driver does not know it yet", 0, false, 2],
  ["keeps its shutdown delay", 4, true, 4],
])("a task that is stopped while it is being taken over %s", async (_, delaySeconds, isKnownAtOnce, second) => {
  const time = new ManualTime();
  await time.pass(1_000);
  const tasks = [sampleTask({ shutdownDelayNs: delaySeconds * 1e9, killTimeoutNs: 20e9 })];
  const job = sampleJob({ taskGroups: [sampleGroup({ tasks })] });
  const delivered: number[] = [];
  const seconds = (): number => Math.floor((time.nowMs() - stoppedMs) / 1000);
  const driver: Partial<Driver> = {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: async () => ({ ok: true, pid: 1 }),
    recover: () => sleep(time, 2_000).then(() => ok({ pid: 1 })),
    signal: async () => (isKnownAtOnce || seconds() >= 2 ? ok(void delivered.push(seconds())) : err("not_found", "")),
  };
  const begun = runWith(driver, time, job);
  await time.pass(1_000);
  begun.detach();
  const stoppedMs = time.nowMs();
  runWith(driver, time, job).stop(false);
  for (let step = 0; step < 20; step++) await time.pass(500);
  expect(delivered).toEqual([second]);
});

test("the kill timeout of a task begins when its kill signal has been delivered", async () => {
  const time = new ManualTime();
  const sent: string[] = [];
  const start: Driver["start"] = () => Promise.resolve({ ok: true, pid: 1 });
  const signal: Driver["signal"] = (_runId, name) => {
    sent.push(name);
    return new Promise((resolve) => time.after(60_000, () => resolve(ok(undefined))));
  };
  const job = sampleJob({ taskGroups: [sampleGroup({ tasks: [sampleTask({ killTimeoutNs: 5e9 })] })] });
  const runner = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", start, signal }, time, job);
  await time.pass(1_000);
  runner.stop(false);
  for (let second = 0; second < 64; second++) await time.pass(1_000);
  expect(sent).toEqual(["SIGINT"]);
  await time.pass(2_000);
  expect(sent).toEqual(["SIGINT", "SIGKILL"]);
});

test("a task with a schedule starts and stops at the scheduled times", async () => {
  const time = new ManualTime();
  await time.pass(3_600_000 - (time.nowMs() % 3_600_000));
  const calls: string[] = [];
  const note = (call: string): number => calls.push(`${call} at minute ${new Date(time.nowMs()).getUTCMinutes()}`);
  const driver: Partial<Driver> = {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: () => Promise.resolve({ ok: true, pid: note("start") }),
    signal: (_, signal) => Promise.resolve(ok(void note(signal))),
  };
  const tasks = [sampleTask({ schedule: { cron: { start: "2 * * * *", end: "4 *", timezone: "UTC" } } })];
  runWith(driver, time, sampleJob({ taskGroups: [sampleGroup({ tasks })] }));
  for (let minute = 0; minute < 5; minute++) await time.pass(60_000);
  expect(calls.slice(0, 2)).toEqual(["start at minute 2", "SIGINT at minute 4"]);
});

test.each([
  ["is repeated, and the task gets its whole timeout", "io", 2, { tries: 3, killedAtMs: 7_500 }],
  ["is repeated if the driver was away", "unavailable", 2, { tries: 3, killedAtMs: 7_500 }],
  ["gives way to SIGKILL after the timeout", "io", Infinity, { tries: 6, killedAtMs: 5_500 }],
  ["is not repeated if it may have arrived", "timeout", 1, { tries: 1, killedAtMs: 5_500 }],
] as const)("a kill signal that fails %s", async (_, code, failures, expected) => {
  const time = new ManualTime();
  const seen = { tries: 0, killedAtMs: 0 };
  let firstMs: number | undefined;
  const start: Driver["start"] = () => Promise.resolve({ ok: true, pid: 1 });
  const signal: Driver["signal"] = (_runId, name) => {
    firstMs ??= time.nowMs();
    if (name === "SIGKILL") seen.killedAtMs = time.nowMs() - firstMs;
    return Promise.resolve(name === "SIGINT" && ++seen.tries <= failures ? err(code, "failed") : ok(undefined));
  };
  const job = sampleJob({ taskGroups: [sampleGroup({ tasks: [sampleTask({ killTimeoutNs: 5.5e9 })] })] });
  const runner = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", start, signal }, time, job);
  await time.pass(1_000);
  runner.stop(false);
  for (let step = 0; step < 40; step++) await time.pass(500);
  expect(seen).toEqual(expected);
});

test("SIGKILL is repeated until it is delivered", async () => {
  const time = new ManualTime();
  let kills = 0;
  const start: Driver["start"] = () => Promise.resolve({ ok: true, pid: 1 });
  const signal: Driver["signal"] = (_, name) =>
    Promise.resolve(name === "SIGKILL" && ++kills < 3 ? err("timeout", "no answer") : ok(undefined));
  const runner = runWith({ name: "raw_exec", defaultKillSignal: "SIGINT", start, signal }, time);
  await time.pass(1_000);
  runner.stop(true);
  for (let second = 0; second < 20; second++) await time.pass(1_000);
  expect(kills).toBe(3);
});

/** A driver whose task has exited, but which says so only later, as happens when the agent was suspended. */
async function runWithLateExit(time: ManualTime, job: Job, started = Promise.resolve()) {
  const watchers: RunWatcher[] = [];
  const driver: Partial<Driver> = {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: (_, watcher) => started.then(() => ({ ok: true, pid: watchers.push(watcher) })),
    recover: (_, watcher) => new Promise(() => watchers.push(watcher)),
    signal: () => Promise.resolve(err("not_found", "the run has ended")),
    release: () => Promise.resolve(),
    exitTimeMs: vi.fn(() => 1),
  };
  // An allocation that begins at the time 0 would seem not to have begun.
  await time.pass(1_000);
  const runner = runWith(driver, time, job);
  await time.pass(1_000);
  const reportExit = async (code: number): Promise<void> => {
    watchers.at(-1)?.exited({ code, signal: 0, oomKilled: false });
    await time.pass(1_000);
  };
  return { runner, driver, reportExit };
}

function jobWith(type: Job["type"], group: Partial<TaskGroup>, task = sampleTask()): Job {
  const restartPolicy = group.restartPolicy ?? empty(RestartPolicy, { attempts: 0, mode: "fail" });
  return sampleJob({
    type,
    taskGroups: [sampleGroup({ tasks: [{ ...task, restartPolicy }], restartPolicy, ...group })],
  });
}

test("max_run_duration does not hide a failure that the driver has yet to report", async () => {
  const time = new ManualTime();
  const { runner, reportExit } = await runWithLateExit(time, jobWith("batch", { maxRunDurationNs: 5e9 }));
  await time.pass(10_000);
  await reportExit(1);
  expect(runner.report.status.status).toBe("failed");
});

test.each([
  [0, "complete"],
  [1, "failed"],
])("a node that gives up batch work keeps the exit code %i that the driver has yet to report", async (code, status) => {
  const { runner, reportExit } = await runWithLateExit(new ManualTime(), jobWith("batch", {}));
  runner.giveUp();
  await reportExit(code);
  expect(runner.report.status.status).toBe(status);
});

test("a restart does not repeat work whose end the driver has yet to report", async () => {
  const { runner, reportExit } = await runWithLateExit(new ManualTime(), jobWith("batch", {}));
  runner.restart("main");
  await reportExit(0);
  expect(runner.report.status.status).toBe("complete");
});

test.each([
  ["batch", "complete"],
  ["service", "failed"],
] as const)("a hook that fails after the unreported end of a %s task leaves it %s", async (type, status) => {
  const restartPolicy = empty(RestartPolicy, { attempts: 3, intervalNs: 600e9, delayNs: 60e9, mode: "fail" });
  const { runner, reportExit } = await runWithLateExit(new ManualTime(), jobWith(type, { restartPolicy }));
  (runner.templates[0] as TaskRunner).fail(events.killingFailed("Vault: the token has expired"));
  await reportExit(0);
  expect(runner.report.status.status).toBe(status);
});

test.each(["suspended", "restarted"])("a stop keeps the work that ended while the agent was %s", async (fault) => {
  const [time, job] = [new ManualTime(), jobWith("batch", {})];
  const { runner: first, driver, reportExit } = await runWithLateExit(time, job);
  if (fault === "restarted") first.detach();
  const runner = fault === "restarted" ? runWith({ ...driver, exitTimeMs: () => undefined }, time, job) : first;
  runner.update({ ...runner.allocation, desiredStatus: "stop" });
  await reportExit(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a stop keeps the work that ended in its task's shutdown delay while the agent was suspended", async () => {
  const time = new ManualTime();
  const job = jobWith("batch", {}, sampleTask({ shutdownDelayNs: 5e9 }));
  const { runner, driver, reportExit } = await runWithLateExit(time, job);
  vi.mocked(driver.exitTimeMs)?.mockReturnValueOnce(undefined);
  runner.stop(false);
  await time.pass(10_000);
  await reportExit(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a stop keeps the work that started and ended while the agent was suspended", async () => {
  const time = new ManualTime();
  const { runner, reportExit } = await runWithLateExit(time, jobWith("batch", {}), sleep(time, 5_000));
  runner.stop(false);
  await time.pass(5_000);
  await reportExit(0);
  expect(runner.hasFinishedWork).toBe(true);
});

test("a lost allocation is stopped once the driver has reported the exit of a task that would be restarted", async () => {
  const job = jobWith("batch", { restartPolicy: empty(RestartPolicy, { attempts: 1, delayNs: 60e9, mode: "fail" }) });
  const { runner, reportExit } = await runWithLateExit(new ManualTime(), job);
  runner.giveUp();
  await reportExit(1);
  expect(runner.report.status.status).toBe("lost");
});

test("a schedule does not pause batch work whose end the driver has yet to report", async () => {
  const time = new ManualTime();
  await time.pass(3_600_000 - (time.nowMs() % 3_600_000));
  const task = sampleTask({ schedule: { cron: { start: "0 * * * *", end: "1 *", timezone: "UTC" } } });
  const { runner, reportExit } = await runWithLateExit(time, jobWith("batch", {}, task));
  await time.pass(60_000);
  await reportExit(0);
  expect(runner.report.status.status).toBe("complete");
});

test.each(["suspended", "restarted"])("a task that crashed while its agent was %s is not healthy", async (fault) => {
  const time = new ManualTime();
  const migrate = empty(MigrateStrategy, {
    healthCheck: "task_states",
    minHealthyTimeNs: 5e9,
    healthyDeadlineNs: 60e9,
  });
  const job = jobWith("service", { migrate });
  const { runner: first, driver, reportExit } = await runWithLateExit(time, job);
  if (fault === "restarted") first.detach();
  await time.pass(10_000);
  const runner = fault === "restarted" ? runWith({ ...driver, exitTimeMs: () => undefined }, time, job) : first;
  await reportExit(1);
  expect(runner.allocation.deploymentStatus?.healthy).toBe(false);
});

test("checks get the time to prove an allocation healthy if its deadline has passed while the agent was down", async () => {
  const time = new ManualTime();
  const migrate = empty(MigrateStrategy, { healthCheck: "checks", minHealthyTimeNs: 5e9, healthyDeadlineNs: 60e9 });
  using _ = vi.spyOn(Prober.prototype, "ask").mockResolvedValue({ isPassing: true, statusCode: 0, output: "" });
  const check = empty(ServiceCheck, { type: "tcp", intervalNs: 3600e9, timeoutNs: 1e9 });
  const services = [empty(Service, { name: "web", provider: "nomad", portLabel: "1", checks: [check] })];
  const job = jobWith("service", { migrate, services });
  const { runner: first, driver } = await runWithLateExit(time, job);
  first.detach();
  await time.pass(60_000);
  const recover: Driver["recover"] = () => Promise.resolve(ok({ pid: 1 }));
  const runner = runWith({ ...driver, recover, exitTimeMs: () => undefined }, time, job);
  await time.pass(6_000);
  runner.detach();
  expect(runner.allocation.deploymentStatus?.healthy).toBe(true);
});

test.each([
  { pauseMs: 50_000, startMs: 55_000, healthy: true },
  { pauseMs: 90_000, startMs: 95_000, healthy: true },
  { pauseMs: 90_000, startMs: 145_000, healthy: false },
])("healthy_deadline leaves out the time for which the agent was suspended: %o", async (each) => {
  const time = new ManualTime();
  const migrate = empty(MigrateStrategy, { healthCheck: "checks", minHealthyTimeNs: 20e9, healthyDeadlineNs: 60e9 });
  const { runner, driver } = await runWithLateExit(time, jobWith("service", { migrate }), sleep(time, each.startMs));
  vi.mocked(driver.exitTimeMs)?.mockReturnValue(undefined);
  time.freeze(each.pauseMs);
  await time.pass(62_000);
  expect(runner.allocation.deploymentStatus?.healthy).toBe(each.healthy);
});

test.each([
  { event: "restart", jumpMs: 7_200_000, leftMs: 40_000 },
  { event: "restart", jumpMs: -15_000, leftMs: 40_000 },
  { event: "update", jumpMs: 7_200_000, leftMs: 70_000 },
  // Only the wall clock can tell for how long the machine was off.
  { event: "reboot", jumpMs: 30_000, leftMs: 10_000 },
])("max_run_duration counts the time that has really passed: %o", async ({ event, jumpMs, leftMs }) => {
  const [time, job] = [new ManualTime(), jobWith("batch", { maxRunDurationNs: 60e9 })];
  const { runner: first, driver } = await runWithLateExit(time, job);
  vi.mocked(driver.exitTimeMs)?.mockReturnValue(undefined);
  await time.pass(19_000);
  time.adjust(jumpMs);
  if (event === "update") first.update({ ...first.allocation, job: jobWith("batch", { maxRunDurationNs: 90e9 }) });
  else first.detach();
  const recover: Driver["recover"] = () => Promise.resolve(ok({ pid: 1 }));
  const boot = event === "reboot" ? "second" : "first";
  const runner = event === "update" ? first : runWith({ ...driver, recover }, time, job, boot);
  await time.pass(leftMs - 1);
  expect(runner.isStopping).toBe(false);
  await time.pass(1);
  expect(runner.isStopping).toBe(true);
});

test.each([
  { exitTimesMs: [4_000, 2_000], status: "complete" },
  { exitTimesMs: [2_000, 4_000], status: "failed" },
])("the next agent handles the exits of a sidecar and a main task in their order: $status", async (each) => {
  const time = new ManualTime();
  const restartPolicy = empty(RestartPolicy, { attempts: 0, mode: "fail" });
  const sidecar = sampleTask({ name: "sidecar", lifecycle: { hook: "prestart", sidecar: true }, restartPolicy });
  const job = jobWith("batch", { tasks: [sidecar, sampleTask()] });
  const runIds: string[] = [];
  const driver: Partial<Driver> = {
    name: "raw_exec",
    defaultKillSignal: "SIGINT",
    start: ({ runId }) => Promise.resolve({ ok: true, pid: runIds.push(runId) }),
    signal: () => Promise.resolve(err("not_found", "the run has ended")),
    release: () => Promise.resolve(),
  };
  await time.pass(1_000);
  const first = runWith(driver, time, job);
  await time.pass(1_000);
  first.detach();
  const recover: Driver["recover"] = (runId, watcher) => {
    queueMicrotask(() => watcher.exited({ code: runId === runIds[0] ? 1 : 0, signal: 0, oomKilled: false }));
    return new Promise(() => undefined);
  };
  const exitTimeMs = (runId: string) => each.exitTimesMs[runIds.indexOf(runId)];
  const runner = runWith({ ...driver, recover, exitTimeMs }, time, job);
  await time.pass(1_000);
  expect(runner.report.status.status).toBe(each.status);
});

/** Runs a job whose tasks may not restart, on a disk that becomes full after `startsMax` tasks have started. */
async function runOutOfRoom(type: Job["type"], startsMax: number, refuser: "agent" | "driver") {
  const [time, disk, watchers] = [new ManualTime(), { startsMax }, [] as RunWatcher[]];
  const hasRoom = (): boolean => watchers.length < disk.startsMax;
  const spy = vi.spyOn(AllocStore.prototype, "isStored").mockImplementation(() => refuser === "driver" || hasRoom());
  onTestFinished(() => spy.mockRestore());
  const failure = { message: "ENOSPC: no space left on device, write", recoverable: true };
  const start: Driver["start"] = (_, watcher) =>
    Promise.resolve(hasRoom() ? { ok: true, pid: watchers.push(watcher) } : { ok: false, failure });
  const restartPolicy = empty(RestartPolicy, { attempts: 0, mode: "fail" });
  const last = sampleTask({ name: "last", lifecycle: { hook: "poststop", sidecar: false }, restartPolicy });
  const job = jobWith(type, { tasks: [sampleTask({ restartPolicy }), last] });
  const driver = { name: "raw_exec", defaultKillSignal: "SIGINT", start, release: () => Promise.resolve() };
  // A start at the time 0 would look as if the task had never run.
  await time.pass(1_000);
  const runner = runWith(driver, time, job);
  const wait = async (): Promise<void> => {
    for (let step = 0; step < 4; step++) await time.pass(15_000);
  };
  await wait();
  watchers[0]?.exited({ code: 0, signal: 0, oomKilled: false });
  await wait();
  return { runner, disk, wait };
}

test.each([
  ["batch", "agent", 1, "last"],
  ["batch", "driver", 1, "last"],
  ["system", "agent", 0, "main"],
] as const)("a %s task that cannot move waits until the %s has room for it", async (type, refuser, starts, task) => {
  const { runner, disk, wait } = await runOutOfRoom(type, starts, refuser);
  disk.startsMax++;
  await wait();
  expect(runner.report.taskStates[task]).toMatchObject({ state: "running", failed: false });
});

test.each(["service", "batch"] as const)("a new %s allocation fails on a full disk, so that it moves", async (type) => {
  const { runner } = await runOutOfRoom(type, 0, "agent");
  expect(runner.report.status.status).toBe("failed");
});

test("a stop ends the wait of a poststop task for room", async () => {
  const { runner, wait } = await runOutOfRoom("batch", 1, "agent");
  runner.update({ ...runner.allocation, desiredStatus: "stop" });
  await wait();
  expect(runner.report.taskStates["last"]?.state).toBe("dead");
});

test.each([
  ["EMFILE", 2, "The node will try again"],
  ["EACCES", 1, "may not be updated until it restarts"],
])("a hook that fails with %s at a takeover runs %i times, and an event says so", async (code, count, text) => {
  const time = new ManualTime();
  const { runner: first, driver } = await runWithLateExit(time, sampleJob());
  first.detach();
  const run = vi.spyOn(taskApi, "run").mockRejectedValueOnce(new Error(code));
  onTestFinished(() => run.mockRestore());
  const runner = runWith({ ...driver, recover: () => Promise.resolve(ok({ pid: 1 })) }, time);
  await time.pass(5_000);
  runner.detach();
  expect(run).toHaveBeenCalledTimes(count);
  expect(runner.report.taskStates["main"]?.events?.at(-1)?.displayMessage).toContain(text);
});

test.each([
  [50, 100_000],
  [2001, 1],
])(
  "%i checks of a service whose name has %i characters fail the task and not the agent",
  async (length, nameLength) => {
    const time = new ManualTime();
    // A task that starts at time 0 would count as not started.
    await time.pass(1_000);
    const checks = Array.from({ length }, () => empty(ServiceCheck, { name: "up", intervalNs: 1e10 }));
    const services = [empty(Service, { name: "x".repeat(nameLength), provider: "nomad", checks })];
    const driver: Partial<Driver> = {
      name: "raw_exec",
      defaultKillSignal: "SIGINT",
      start: async () => ({ ok: true, pid: 1 }),
      signal: async () => ok(undefined),
    };
    const runner = runWith(driver, time, sampleJob({ taskGroups: [sampleGroup({ services })] }));
    await time.pass(1_000);
    runner.detach();
    expect(JSON.stringify(runner.report.taskStates)).toContain("The services cannot be registered");
  },
);
