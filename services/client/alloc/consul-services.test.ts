import { PassThrough } from "node:stream";
import { expect, test, vi } from "vitest";
import { err, ok } from "#core/base";
import type { WatchedCheck } from "#core/consul";
import type { Registry } from "#client/consul";
import type { Driver } from "#client/driver/contract";
import { ManualTime } from "#test/clients";
import { type ConsulHooks, ConsulServices } from "./consul-services.ts";
import type { AllocEnvironment } from "./contract.ts";

/** Keeps a check critical for a minute, and returns the events, each prefixed with the second of its arrival. */
async function eventsOf(onUpdate: WatchedCheck["onUpdate"], awaitsHealth: boolean): Promise<string[]> {
  const [time, seen] = [new ManualTime(), [] as string[]];
  const registration = { ID: "id", Name: "web", Address: "", Port: 80, Tags: [], Meta: {}, Checks: [] };
  const listed = { ...registration, Checks: [{ CheckID: "check", Status: "critical", Output: "x".repeat(4_000) }] };
  let claimed: Parameters<Registry["claim"]>[1];
  let seconds = 0;
  const registry: Partial<Registry> = {
    claim: (_, claim) => void (claimed = claim),
    stateOf: () => ({ listed, problem: undefined }),
  };
  const cluster = { registry, settings: {} };
  const consul = { clusters: new Map([["default", cluster]]), cluster: () => ok(cluster) };
  const hooks: Partial<ConsulHooks> = {
    awaitsHealth: () => awaitsHealth,
    changed: () => undefined,
    note: ({ displayMessage }) => void seen.push(`${seconds} ${displayMessage}`),
  };
  const check = { id: "check", name: "alive", intervalMs: 1, timeoutMs: 1, restart: undefined, script: undefined };
  const checks = [{ ...check, onUpdate, restartsOnWarning: false }];
  const services = new ConsulServices(
    "alloc",
    { consul, clock: time } as unknown as AllocEnvironment,
    hooks as ConsulHooks,
  );
  services.update([{ cluster: "default", namespace: "", task: "", registration, checks }]);
  for (; seconds < 60; seconds++) {
    claimed?.synced();
    await time.pass(1_000);
  }
  return seen;
}

test("a failing check gets one short event, if the health of its allocation depends on it", async () => {
  expect(await eventsOf("require_healthy", true)).toEqual([
    `10 Consul check "alive" of service "web" is critical: ${"x".repeat(200)}`,
  ]);
  expect(await eventsOf("require_healthy", false)).toEqual([]);
  expect(await eventsOf("ignore", true)).toEqual([]);
});

/** In `history`, each second has the exit code of the script, or a dash if the agent cannot run it. */
test.each([
  ["has not run since the agent returned", "------", false],
  ["passes", "000000", false],
  ["has failed once and then could not run", "2-----", false],
  ["fails", "222222", true],
])("Consul says that a TTL has expired, and the script %s", async (_, history, isRestarted) => {
  const [time, restart] = [new ManualTime(), vi.fn()];
  const registration = { ID: "id", Name: "web", Address: "", Port: 80, Tags: [], Meta: {}, Checks: [] };
  const listed = { ...registration, Checks: [{ CheckID: "check", Status: "critical", Output: "TTL expired" }] };
  let claimed: Parameters<Registry["claim"]>[1];
  let second = 0;
  const registry: Partial<Registry> = {
    claim: (_id, claim) => void (claimed = claim),
    stateOf: () => ({ listed, problem: undefined }),
    reportScript: () => undefined,
  };
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough(), resize: vi.fn() };
  const exec: Driver["exec"] = async () =>
    history[second] === "-"
      ? err("io", "EMFILE")
      : ok({ ...streams, exited: Promise.resolve(Number(history[second])) });
  const liveTasks = () => [{ task: "main", runId: "run", driver: { exec } as Driver }];
  const hooks = { awaitsHealth: () => false, changed: vi.fn(), note: vi.fn(), upMs: () => 60_000, restart, liveTasks };
  const cluster = { registry, settings: {} };
  const consul = { clusters: new Map([["default", cluster]]), cluster: () => ok(cluster) };
  const check: WatchedCheck = {
    id: "check",
    name: "alive",
    intervalMs: 1_000,
    timeoutMs: 1_000,
    onUpdate: "require_healthy",
    restart: { limit: 3, graceMs: 0, tasks: [] },
    restartsOnWarning: true,
    script: { task: "main", command: [] },
  };
  const environment = { consul, clock: time, timers: time } as unknown as AllocEnvironment;
  const services = new ConsulServices("alloc", environment, hooks);
  services.update([{ cluster: "default", namespace: "", task: "", registration, checks: [check] }]);
  while (++second < history.length) {
    await time.pass(1_000);
    claimed?.synced();
  }
  services.detach();
  expect(restart.mock.calls.length > 0).toBe(isRestarted);
});
