import { expect, onTestFinished, test } from "vitest";
import { err, ok } from "#core/base";
import type { ConsulApi, ConsulCluster } from "#client/consul";
import { sleep } from "#client/waiting";
import type { Consensus } from "#server/consensus";
import { ManualTime } from "#test/clients";
import { ConsulReaper } from "./consul-reaper.ts";
import type { Machine } from "./machine.ts";

/** Runs the reaper of a leader on a manual clock, with a catalog whose answers the test chooses. */
function start(catalogue: ConsulApi["catalogue"]) {
  const [time, closed, nodes] = [new ManualTime(), new AbortController(), new Map<string, object>()];
  const [warnings, watches] = [[] as string[], [] as (() => void)[]];
  const watchCatalogue: ConsulApi["watchCatalogue"] = (_node, changed) => {
    watches.push(changed);
    return { [Symbol.dispose]: () => void watches.splice(watches.indexOf(changed), 1) };
  };
  const logger = { log: (_level: string, message: string) => warnings.push(message) };
  void new ConsulReaper(
    { settings: { name: "default" }, api: { catalogue, watchCatalogue } } as ConsulCluster,
    { leadership: { isEstablished: true }, store: { nodes } } as unknown as Consensus,
    { timers: time, consul: { closed: closed.signal }, logger } as unknown as Machine,
  ).run();
  onTestFinished(() => closed.abort());
  const lose = (id: string) => nodes.set(id, { id, status: "down", attributes: { "unique.consul.name": id } });
  return { time, warnings, watches, lose };
}

test("a failure is logged once, and again if it returns after a success", async () => {
  let isDenied = true;
  const { time, warnings, watches, lose } = start(async () => (isDenied ? err("denied", "no token") : ok([])));
  lose("one");
  await time.pass(15_000);
  expect(warnings).toHaveLength(1);
  isDenied = false;
  await time.pass(3_000);
  isDenied = true;
  for (const changed of watches) changed();
  await time.pass(15_000);
  expect(warnings).toHaveLength(2);
});

test("lost nodes whose lookups in Consul time out do not delay the lookup of another node", async () => {
  const asked = new Set<string>();
  const { time, lose } = start(async ({ name }) => {
    asked.add(name);
    await sleep(time, 5_000);
    return err("unavailable", "timeout");
  });
  for (let count = 0; count < 8; count++) lose(`far-${count}`);
  await time.pass(7_000);
  lose("near");
  await time.pass(6_000);
  expect(asked).toContain("near");
});

test("lost nodes without services are polled at a fixed rate instead of watched, until services return", async () => {
  const asked: string[] = [];
  const service = { ID: "_drover-server-1", Address: "", Port: 1, Tags: [], Meta: { "drover-node": "known-7" } };
  let hasReturned = false;
  const { time, watches, lose } = start(async ({ name }) => {
    asked.push(name);
    if (name.startsWith("unknown")) return ok(undefined);
    return ok(hasReturned && name === "known-7" ? [service] : []);
  });
  for (let count = 0; count < 15; count++) for (const kind of ["known", "unknown"]) lose(`${kind}-${count}`);
  await time.pass(10_000);
  expect(watches).toHaveLength(15);
  await time.pass(150_000);
  expect(watches).toHaveLength(0);
  asked.length = 0;
  await time.pass(30_000);
  expect([asked.length, new Set(asked).size]).toEqual([30, 30]);
  hasReturned = true;
  await time.pass(36_000);
  expect(watches).toHaveLength(1);
});
