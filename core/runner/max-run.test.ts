import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { MAX_RUN_EXCEEDED } from "#core/model";
import { AllocMachine } from "./alloc-machine.ts";
import type { TaskSpec } from "./spec.ts";

const LATER_MS = 100_000;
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

/** Returns an allocation whose maximum duration has expired while no agent ran. */
function overdue(): AllocMachine {
  const rules = { shutdownDelayNs: 0, maxRunDurationNs: 60e9 };
  const before = new AllocMachine([main], rules, new Prng(1), 1);
  before.begin(1);
  before.step("main", { kind: "prepared" }, 1);
  before.step("main", { kind: "started", run: 1 }, 1);
  const machine = new AllocMachine([main], rules, new Prng(1), LATER_MS, before.snapshot());
  machine.resume(LATER_MS);
  machine.timer("max-run", LATER_MS);
  return machine;
}

test.each([
  [3, { status: "failed", description: "Failed tasks" }],
  [0, { status: "complete", description: "All tasks have completed" }],
])("max_run_duration keeps the outcome of a task that exited with %i while no agent ran", (code, status) => {
  const machine = overdue();
  machine.step("main", { kind: "exited", exit: { code, signal: 0, oomKilled: false } }, LATER_MS);
  expect(machine.status()).toEqual(status);
});

test.each([
  ["poststop", false, "All tasks have completed"],
  ["prestart", true, "All tasks have completed"],
  ["poststart", false, MAX_RUN_EXCEEDED],
] as const)("max_run_duration passes when only a %s task is left (sidecar: %s)", (stage, sidecar, description) => {
  const specs = [main, { ...main, name: "other", stage, sidecar }];
  const machine = new AllocMachine(specs, { shutdownDelayNs: 0, maxRunDurationNs: 60e9 }, new Prng(1), 1);
  const exit = { code: 0, signal: 0, oomKilled: false };
  const start = (name: string): void => {
    machine.step(name, { kind: "prepared" }, 1);
    machine.step(name, { kind: "started", run: 1 }, 1);
  };
  machine.begin(1);
  if (stage === "prestart") start("other");
  start("main");
  machine.step("main", { kind: "exited", exit }, 1);
  if (stage !== "prestart") start("other");
  machine.timer("max-run", LATER_MS);
  machine.step("other", { kind: "exited", exit }, LATER_MS);
  expect(machine.status()).toEqual({ status: "complete", description });
});

test("max_run_duration stops a task that the next agent finds running", () => {
  const machine = overdue();
  machine.recovered("main", LATER_MS);
  expect(machine.task("main")?.phase).toBe("killing");
});

test.each([
  ["a longer limit counts from the start", 60e9, 3600e9, [{ kind: "arm", timer: "max-run", delayMs: 3_590_000 }]],
  ["a new limit takes effect", 0, 5e9, [{ kind: "arm", timer: "max-run", delayMs: 0 }]],
  ["a removed limit ends", 60e9, 0, [{ kind: "disarm", timer: "max-run" }]],
  ["an unchanged limit keeps its timer", 60e9, 60e9, []],
])("in an update in place, %s", (_, beforeNs, afterNs, effects) => {
  const machine = new AllocMachine([main], { shutdownDelayNs: 0, maxRunDurationNs: beforeNs }, new Prng(1), 1);
  machine.begin(1);
  expect(machine.update([main], { shutdownDelayNs: 0, maxRunDurationNs: afterNs }, 10_000)).toEqual(effects);
});

test("a limit that is extended before an overdue task is recovered lets the task continue", () => {
  const machine = overdue();
  machine.update([main], { shutdownDelayNs: 0, maxRunDurationNs: 3600e9 }, LATER_MS);
  machine.recovered("main", LATER_MS);
  expect(machine.task("main")?.phase).toBe("running");
});

test.each([
  ["before", "complete"],
  ["after", "lost"],
])("a lost allocation that reaches its limit %s a stop is %s, also for the next agent", (order, status) => {
  const rules = { shutdownDelayNs: 600e9, maxRunDurationNs: 60e9 };
  const machine = new AllocMachine([main], rules, new Prng(1), 1);
  machine.begin(1);
  machine.step("main", { kind: "prepared" }, 1);
  machine.step("main", { kind: "started", run: 1 }, 1);
  if (order === "after") machine.stop(false, 1);
  machine.timer("max-run", LATER_MS);
  machine.stop(false, LATER_MS);
  machine.step("main", { kind: "exited", exit: { code: 0, signal: 0, oomKilled: false } }, LATER_MS);
  const restored = new AllocMachine([main], rules, new Prng(1), LATER_MS, machine.snapshot());
  expect([machine.statusOfLost().status, restored.statusOfLost().status]).toEqual([status, status]);
});
