import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { hasFinishedWork } from "#core/model";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { AllocMachine } from "./alloc-machine.ts";
import type { TaskSpec } from "./spec.ts";
import type { TaskSnapshot } from "./task-machine.ts";

const DELAY_NS = 60e9;
const main: TaskSpec = {
  name: "main",
  stage: "main",
  sidecar: false,
  leader: false,
  killSignal: "SIGINT",
  killTimeoutNs: 5e9,
  shutdownDelayNs: 0,
  restart: { attempts: 0, intervalNs: 60e9, delayNs: 0, mode: "fail", onSuccess: false },
};

/** Returns a batch allocation that the next agent has taken over during a shutdown delay. */
function resumedInDelay(of: "group" | "task", marks: Partial<TaskSnapshot> = {}): AllocMachine {
  const rules = { shutdownDelayNs: of === "group" ? DELAY_NS : 0, maxRunDurationNs: 0 };
  const specs = [{ ...main, shutdownDelayNs: of === "task" ? DELAY_NS : 0 }];
  const before = new AllocMachine(specs, rules, new Prng(1), 1);
  before.begin(1);
  before.step("main", { kind: "prepared" }, 1);
  before.step("main", { kind: "started", run: 1 }, 1);
  before.stop(false, 1);
  const stored = before.snapshot();
  const tasks = { main: { ...(stored.tasks["main"] as TaskSnapshot), ...marks } };
  const machine = new AllocMachine(specs, rules, new Prng(1), 2, { ...stored, tasks });
  machine.resume(2);
  return machine;
}

function isFinishedAfterExit(machine: AllocMachine, isInterrupted = false): boolean {
  machine.step("main", { kind: "exited", exit: { code: 0, signal: 0, oomKilled: false, isInterrupted } }, 2);
  const group = sampleGroup({ tasks: [sampleTask({ name: "main" })] });
  return hasFinishedWork({ job: sampleJob({ type: "batch" }), group }, machine.taskStates());
}

test.each(["group", "task"] as const)("work that ends during the delay of its %s while no agent runs is done", (of) => {
  expect(isFinishedAfterExit(resumedInDelay(of))).toBe(true);
});

test.each(["group", "task"] as const)("work that outlives its agent in the delay of its %s is interrupted", (of) => {
  const machine = resumedInDelay(of);
  machine.recovered("main", 2);
  expect(machine.task("main")?.phase).toBe("killing");
  expect(isFinishedAfterExit(machine)).toBe(false);
});

test.each(["group", "task"] as const)("work that `agent stop-tasks` ends in the delay of its %s is not done", (of) => {
  expect(isFinishedAfterExit(resumedInDelay(of, { isRestartAsked: true, isFailing: true }))).toBe(false);
});

test("work that is stopped while it starts, and that ends before its start is reported, is done", () => {
  const rules = { shutdownDelayNs: 0, maxRunDurationNs: 0 };
  const before = new AllocMachine([main], rules, new Prng(1), 1);
  before.begin(1);
  before.step("main", { kind: "prepared" }, 1);
  const machine = new AllocMachine([main], rules, new Prng(1), 2, before.snapshot());
  machine.resume(2);
  machine.stop(false, 2);
  expect(isFinishedAfterExit(machine)).toBe(true);
});

test.each(["group", "task"] as const)("work that somebody else stops in the delay of its %s is not done", (of) => {
  expect(isFinishedAfterExit(resumedInDelay(of), true)).toBe(false);
});

test.each([
  [0, "dead", true],
  [1, "preparing", false],
])("work that somebody else stops follows a restart policy with %i attempts", (attempts, phase, failed) => {
  const spec = { ...main, restart: { ...main.restart, attempts } };
  const machine = new AllocMachine([spec], { shutdownDelayNs: 0, maxRunDurationNs: 0 }, new Prng(1), 1);
  machine.begin(1);
  machine.step("main", { kind: "prepared" }, 1);
  machine.step("main", { kind: "started", run: 1 }, 1);
  expect(isFinishedAfterExit(machine, true)).toBe(false);
  expect(machine.task("main")).toMatchObject({ phase, state: { failed } });
});
