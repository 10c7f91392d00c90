import { expect, test } from "vitest";
import { Prng } from "#core/base";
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

test("max_run_duration stops a task that the next agent finds running", () => {
  const machine = overdue();
  machine.recovered("main", LATER_MS);
  expect(machine.task("main")?.phase).toBe("killing");
});
