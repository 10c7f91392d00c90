import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { AllocMachine } from "./alloc-machine.ts";
import type { TaskSpec } from "./spec.ts";

const STAGES = ["prestart", "main", "poststart"] as const;
const rules = { shutdownDelayNs: 0, maxRunDurationNs: 0 };
/** Only a task with a schedule can be paused. */
const hours = { includes: () => true } as unknown as NonNullable<TaskSpec["hours"]>;
const exit = { code: -1, signal: 0, oomKilled: false, isReboot: true };

function start(machine: AllocMachine, name: string, run: number): void {
  machine.step(name, { kind: "prepared" }, run);
  machine.step(name, { kind: "started", run }, run);
}

/** Returns an allocation with a running task in each stage, as the first agent after a reboot finds it. */
function afterReboot(delayNs: number, crashed?: string): AllocMachine {
  const restart = { attempts: 1, intervalNs: 1e12, delayNs, mode: "fail", onSuccess: true } as const;
  const common = { leader: false, killSignal: "SIGINT", killTimeoutNs: 5e9, shutdownDelayNs: 0, restart, hours };
  const specs = STAGES.map((stage): TaskSpec => ({ ...common, name: stage, stage, sidecar: stage !== "main" }));
  const before = new AllocMachine(specs, rules, new Prng(1), 1);
  before.begin(1);
  for (const name of STAGES) start(before, name, 1);
  if (crashed) before.step(crashed, { kind: "exited", exit: { ...exit, isReboot: false } }, 1);
  const machine = new AllocMachine(specs, rules, new Prng(1), 2, before.snapshot());
  machine.resume(2);
  return machine;
}

const phasesOf = (machine: AllocMachine): string[] => [...machine.tasks].map(({ phase }) => phase);

test.each([0, 15e9])("after a reboot, tasks with a delay of %i ns start in the order of their stages", (delayNs) => {
  const machine = afterReboot(delayNs);
  for (const name of STAGES.toReversed()) {
    machine.step(name, { kind: "exited", exit }, 2);
    machine.step(name, { kind: "timer", timer: "restart" }, 2);
  }
  expect(phasesOf(machine)).toEqual(["preparing", "waiting", "waiting"]);
  start(machine, "prestart", 2);
  expect(phasesOf(machine)).toEqual(["running", "preparing", "waiting"]);
  start(machine, "main", 2);
  expect(phasesOf(machine)).toEqual(["running", "running", "preparing"]);
});

test("a sidecar that is paused after a reboot does not hold up the main task", () => {
  const machine = afterReboot(0);
  machine.overrideSchedule("prestart", "force_pause", 2);
  for (const name of STAGES) machine.step(name, { kind: "exited", exit }, 2);
  machine.step("prestart", { kind: "prepared" }, 2);
  expect(phasesOf(machine)).toEqual(["paused", "preparing", "waiting"]);
});

test("after a reboot, a main task also waits for a sidecar that had crashed before", () => {
  const machine = afterReboot(15e9, "prestart");
  machine.step("main", { kind: "exited", exit }, 2);
  for (const name of ["main", "prestart"]) machine.step(name, { kind: "timer", timer: "restart" }, 2);
  expect(machine.task("main")?.phase).toBe("waiting");
  start(machine, "prestart", 2);
  expect(machine.task("main")?.phase).toBe("preparing");
});

test("a stop ends the tasks that wait for their stage after a reboot", () => {
  const machine = afterReboot(15e9);
  for (const name of STAGES) machine.step(name, { kind: "exited", exit }, 2);
  machine.step("main", { kind: "timer", timer: "restart" }, 2);
  machine.stop(false, 2);
  expect(machine.isDone).toBe(true);
});
