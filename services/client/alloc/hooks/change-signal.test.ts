import { expect, test, vi } from "vitest";
import { err, ok } from "#core/base";
import { WorkloadIdentity } from "#core/model";
import { empty } from "#core/schema";
import { ManualTime } from "#test/clients";
import type { HookMemory, TaskContext } from "./contract.ts";
import { TaskIdentity } from "./task-identity.ts";
import { TemplateChanges } from "./template-changes.ts";
import { vault } from "./vault.ts";

const CHANGE = { changeMode: "signal", changeSignal: "SIGHUP" } as const;

/** A running task whose driver is away until the test says otherwise. */
function taskWithoutDriver() {
  const [time, agent] = [new ManualTime(), new AbortController()];
  const world = { isAway: true, delivered: 0 };
  const signIdentity = vi.fn().mockResolvedValue(ok("token"));
  const session = { token: { grant: { caller: { token: { reveal: () => "token" } } } } };
  const context = {
    environment: { timers: time, clock: time, signIdentity, vault: { sessionOf: () => session } },
    allocation: { id: "alloc" },
    job: {},
    task: { name: "main", vault: { ...CHANGE, disableFile: true } },
    signal: agent.signal,
    control: { running: () => Promise.resolve("run") },
    driver: { signal: async () => (world.isAway ? err("unavailable", "no answer") : ok(void world.delivered++)) },
    emit: () => undefined,
  } as unknown as TaskContext;
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) await time.pass(1_000);
  };
  return { context, world, agent, pass, signIdentity };
}

function memory<State>(): HookMemory<State> {
  const kept = { state: undefined as State | undefined, save: (state: State) => ok(void (kept.state = state)) };
  return kept;
}

test("the signal of a template is sent when the driver is back", async () => {
  const { context, world, pass } = taskWithoutDriver();
  void new TemplateChanges(context).signal("SIGHUP");
  await pass(30);
  world.isAway = false;
  await pass(3);
  expect(world.delivered).toBe(1);
});

test("the signal for a Vault token is sent when the driver is back, by the next agent if necessary", async () => {
  const [first, next, kept] = [taskWithoutDriver(), taskWithoutDriver(), memory<object>()];
  vault.resume?.(first.context, kept);
  await first.pass(3);
  first.agent.abort();
  await first.pass(1);
  vault.resume?.(next.context, kept);
  await next.pass(3);
  next.world.isAway = false;
  await next.pass(3);
  expect(next.world.delivered).toBe(1);
});

test("an identity is renewed while the driver is away, and the task gets one signal afterwards", async () => {
  const { context, world, pass, signIdentity } = taskWithoutDriver();
  await pass(20);
  new TaskIdentity(empty(WorkloadIdentity, { ...CHANGE, ttlNs: 20e9 }), context, memory()).keepRenewing();
  await pass(33);
  expect(signIdentity).toHaveBeenCalledTimes(4);
  world.isAway = false;
  await pass(3);
  expect(world.delivered).toBe(1);
});
