import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { AllocMachine, type ChecksHealth, judgeHealth, type TaskInput, type TaskSpec } from "#core/runner";

const SECOND = 1e9;
const rules = { minHealthyTimeNs: 10 * SECOND, healthyDeadlineNs: 60 * SECOND };
const restart = { attempts: 5, intervalNs: 600 * SECOND, delayNs: 0, mode: "fail", onSuccess: true } as const;

function spec(name: string, more: Partial<TaskSpec> = {}): TaskSpec {
  const base = { stage: "main", sidecar: false, leader: false, killSignal: "SIGINT", killTimeoutNs: SECOND } as const;
  return { name, ...base, shutdownDelayNs: 0, restart, ...more };
}

/** Creates an allocation that began at time 0. */
function begun(...specs: readonly TaskSpec[]): AllocMachine {
  const machine = new AllocMachine(specs, { shutdownDelayNs: 0, maxRunDurationNs: 0 }, new Prng(1), 0);
  machine.begin(0);
  return machine;
}

function feed(machine: AllocMachine, name: string, nowMs: number, ...inputs: readonly TaskInput["kind"][]): void {
  for (const kind of inputs) {
    const run = machine.task(name)?.run ?? 0;
    const exit = { code: 0, signal: 0, oomKilled: false };
    machine.step(name, { kind, run, exit } as unknown as TaskInput, nowMs);
  }
}

const judge = (machine: AllocMachine, nowMs: number, checks?: ChecksHealth) =>
  judgeHealth(machine.tasks, rules, 0, (instantMs) => nowMs - instantMs, checks);

test("an allocation is healthy after running for min_healthy_time, which starts again after a restart", () => {
  const machine = begun(spec("main"));
  expect(judge(machine, 0)).toEqual({ kind: "undecided", afterMs: 60_000 });
  feed(machine, "main", 1_000, "prepared", "started");
  expect(judge(machine, 1_000)).toEqual({ kind: "undecided", afterMs: 10_000 });
  feed(machine, "main", 5_000, "exited", "prepared", "started");
  expect(judge(machine, 11_000)).toEqual({ kind: "undecided", afterMs: 4_000 });
  expect(judge(machine, 15_000)).toEqual({ kind: "healthy" });
});

test("an allocation is unhealthy at the deadline, and the event names the reason", () => {
  const machine = begun(spec("main"));
  feed(machine, "main", 55_000, "prepared", "started");
  expect(judge(machine, 55_000)).toEqual({ kind: "undecided", afterMs: 5_000 });
  expect(judge(machine, 60_000)).toMatchObject({
    kind: "unhealthy",
    event: { displayMessage: "Task not running for min_healthy_time of 10s by healthy_deadline of 1m0s" },
  });
});

test("an allocation is unhealthy as soon as a task fails or ends", () => {
  const machine = begun(spec("main", { restart: { ...restart, attempts: 0 } }));
  feed(machine, "main", 1_000, "prepared", "started", "exited");
  expect(judge(machine, 1_000)).toEqual({ kind: "unhealthy", event: undefined });
});

test("prestart and poststop tasks do not have to run for min_healthy_time, but sidecars do", () => {
  const hook = spec("before", { stage: "prestart", restart: { ...restart, onSuccess: false } });
  const machine = begun(
    spec("main"),
    hook,
    spec("beside", { stage: "prestart", sidecar: true }),
    spec("after", { stage: "poststop" }),
  );
  feed(machine, "before", 1_000, "prepared", "started", "exited");
  feed(machine, "beside", 2_000, "prepared", "started");
  feed(machine, "main", 1_500, "prepared", "started");
  expect(judge(machine, 11_500)).toEqual({ kind: "undecided", afterMs: 500 });
  expect(judge(machine, 12_000)).toEqual({ kind: "healthy" });
});

test("an allocation is not healthy while a poststart task that has failed waits for its restart", () => {
  const retried = { ...restart, delayNs: 15 * SECOND, onSuccess: false };
  const machine = begun(spec("main"), spec("warm", { stage: "poststart", restart: retried }));
  feed(machine, "main", 1_000, "prepared", "started");
  feed(machine, "warm", 1_000, "prepared", "started");
  expect(judge(machine, 11_000)).toEqual({ kind: "healthy" });
  const exit = { code: 1, signal: 0, oomKilled: false };
  machine.step("warm", { kind: "exited", run: machine.task("warm")?.run ?? 0, exit } as TaskInput, 2_000);
  expect(judge(machine, 12_000)).toEqual({ kind: "undecided", afterMs: 48_000 });
});

test("an allocation is healthy when its checks have passed for min_healthy_time too", () => {
  const machine = begun(spec("main"));
  feed(machine, "main", 1_000, "prepared", "started");
  const trouble = 'check "alive" does not pass: 503';
  expect(judge(machine, 30_000, { passingMs: 0, trouble })).toEqual({ kind: "undecided", afterMs: 30_000 });
  expect(judge(machine, 30_000, { passingMs: 4_000, trouble: undefined })).toEqual({
    kind: "undecided",
    afterMs: 6_000,
  });
  expect(judge(machine, 36_000, { passingMs: 10_000, trouble: undefined })).toEqual({ kind: "healthy" });
  const messageWith = (checks: ChecksHealth) => {
    const health = judge(machine, 60_000, checks);
    return health.kind === "unhealthy" && health.event?.displayMessage;
  };
  expect(messageWith({ passingMs: 0, trouble })).toBe(`Not healthy by healthy_deadline of 1m0s: ${trouble}`);
  expect(messageWith({ passingMs: 3_000, trouble: undefined })).toBe(
    "Checks not passing for min_healthy_time of 10s by healthy_deadline of 1m0s",
  );
});
