import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { AllocMachine, taskSpec } from "#core/runner";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";

const NOW_MS = 1_000;
const limits = { maxKillTimeoutNs: 1e9, defaultKillSignal: "SIGINT", localTimeZone: () => "UTC" };

/** Returns a batch allocation with the tasks `main` and `hook`. */
function machineWith(hook: string): AllocMachine {
  const tasks = [sampleTask({ name: "main" }), sampleTask({ name: "hook", lifecycle: { hook, sidecar: false } })];
  const specs = tasks.map((task) => taskSpec(sampleJob({ type: "batch" }), sampleGroup(), task, limits));
  return new AllocMachine(specs, { shutdownDelayNs: 0, maxRunDurationNs: 0 }, new Prng(1), NOW_MS);
}

test("a poststart task runs even if the exit of the main task is reported before its start", () => {
  const machine = machineWith("poststart");
  machine.begin(NOW_MS);
  machine.step("main", { kind: "prepared" }, NOW_MS);
  machine.step("main", { kind: "exited", exit: { code: 0, signal: 0, oomKilled: false } }, NOW_MS);
  expect([machine.task("main")?.phase, machine.task("hook")?.phase]).toEqual(["dead", "preparing"]);
});

test("an allocation that is stopped before it has begun runs no poststop task", () => {
  const machine = machineWith("poststop");
  const effects = machine.stop(false, NOW_MS);
  expect([machine.isDone, effects.filter(({ kind }) => kind === "task")]).toEqual([true, []]);
});

test("an allocation that is stopped while its main task is prepared runs its poststop task", () => {
  const machine = machineWith("poststop");
  machine.begin(NOW_MS);
  machine.stop(false, NOW_MS);
  machine.step("main", { kind: "prepared" }, NOW_MS);
  expect(machine.task("hook")?.phase).toBe("preparing");
});
