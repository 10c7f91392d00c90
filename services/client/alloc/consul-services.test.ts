import { expect, test } from "vitest";
import { ok } from "#core/base";
import type { WatchedCheck } from "#core/consul";
import type { Registry } from "#client/consul";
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
