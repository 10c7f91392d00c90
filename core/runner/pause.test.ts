import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { servingNow } from "#core/discovery";
import { type AllocEffect, AllocMachine, type AllocSnapshot, judgeHealth, taskSpec } from "#core/runner";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";

const task = sampleTask({ schedule: { cron: { start: "0 9 * * *", end: "0 16", timezone: "" } } });
const limits = { maxKillTimeoutNs: 1e9, defaultKillSignal: "SIGINT", localTimeZone: () => "Asia/Tokyo" };
const exited = { kind: "exited", exit: { code: 130, signal: 2, oomKilled: false } } as const;

const at = (hour: number): number => Date.parse("2026-06-01T00:00:00+09:00") + hour * 3_600_000;
const kinds = (effects: readonly AllocEffect[]): string[] =>
  effects.flatMap((each) => (each.kind === "task" ? each.effect.kind : []));

function machineOf(restored?: AllocSnapshot, type: "service" | "batch" = "service", shutdownDelayNs = 0): AllocMachine {
  const spec = taskSpec(sampleJob({ type }), sampleGroup(), { ...task, shutdownDelayNs }, limits);
  return new AllocMachine([spec], { shutdownDelayNs: 0, maxRunDurationNs: 0 }, new Prng(1), at(0), restored);
}

function preparedAt(hour: number): AllocMachine {
  const machine = machineOf();
  machine.begin(at(hour));
  machine.step("main", { kind: "prepared" }, at(hour));
  return machine;
}

function running(): AllocMachine {
  const machine = preparedAt(10);
  machine.step("main", { kind: "started", run: 1 }, at(10));
  return machine;
}

test("a task stops at the end of its hours and starts on the next day, even if its policy allows no restarts", () => {
  const machine = running();
  expect(kinds(machine.followSchedules(at(15)))).toEqual([]);
  expect(kinds(machine.followSchedules(at(16)))).toEqual(["signal", "arm"]);
  expect(servingNow(machine)).toEqual({ group: false, tasks: [] });
  machine.step("main", exited, at(16));
  expect(machine.status()).toEqual({ status: "running", description: "Tasks are paused" });
  expect(kinds(machine.followSchedules(at(24 + 9)))).toEqual(["prepare"]);
  expect(kinds(machine.step("main", { kind: "prepared" }, at(24 + 9)))).toEqual(["start"]);
  expect(machine.taskStates()["main"]).toMatchObject({ paused: "", restarts: 0, failed: false });
});

test("a task that is placed outside its hours does not start, counts as healthy, and can be stopped", () => {
  const machine = preparedAt(7);
  expect(machine.task("main")?.run).toBe(0);
  const rules = { minHealthyTimeNs: 1e9, healthyDeadlineNs: 5e9 };
  expect(judgeHealth(machine.tasks, rules, at(7), () => 0)).toEqual({ kind: "healthy" });
  machine.stop(false, at(8));
  expect(machine.status().status).toBe("complete");
});

test("a task whose hours end during its start is stopped", () => {
  const machine = preparedAt(15);
  machine.followSchedules(at(16));
  expect(kinds(machine.step("main", { kind: "started", run: 1 }, at(16)))).toContain("signal");
});

test("a task that is resumed while it stops starts again after its exit", () => {
  const machine = running();
  machine.followSchedules(at(16));
  expect(kinds(machine.overrideSchedule("main", "force_run", at(16)))).toEqual([]);
  expect(kinds(machine.step("main", exited, at(16)))).toContain("prepare");
});

test("a restarted agent stops a task that was being paused, and keeps the override until it is cleared", () => {
  const before = running();
  before.overrideSchedule("main", "force_pause", at(11));
  const machine = machineOf(before.snapshot());
  machine.resume(at(12));
  expect(kinds(machine.recovered("main", at(12)))).toContain("signal");
  machine.step("main", exited, at(12));
  expect(kinds(machine.followSchedules(at(24 + 9)))).toEqual([]);
  expect(kinds(machine.overrideSchedule("main", "", at(24 + 10)))).toEqual(["prepare"]);
});

const succeeded = { kind: "exited", exit: { code: 0, signal: 0, oomKilled: false } } as const;

test.each([
  ["running", running],
  ["starting", () => preparedAt(10)],
])("a %s batch task that finishes while no agent runs is not repeated on the next day", (_, before) => {
  const machine = machineOf(before().snapshot(), "batch");
  machine.resume(at(17));
  machine.step("main", succeeded, at(17));
  expect(machine.status().status).toBe("complete");
});

test("a task whose hours end while no agent runs is stopped as soon as its process has been found", () => {
  const machine = machineOf(running().snapshot());
  expect(kinds(machine.resume(at(17)))).toEqual(["recover"]);
  expect(kinds(machine.recovered("main", at(17)))).toEqual(["signal", "arm"]);
});

test.each([
  ["batch", 5e9, "dead"],
  ["batch", 0, "paused"],
  ["service", 5e9, "paused"],
] as const)(
  "a %s task with a shutdown delay of %d ns that exits with 0 after its hours is %s",
  (type, delayNs, phase) => {
    const machine = machineOf(running().snapshot(), type, delayNs);
    machine.followSchedules(at(16));
    machine.step("main", succeeded, at(16));
    expect(machine.task("main")?.phase).toBe(phase);
  },
);
