import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Cut, RegionServer } from "#test/support";
import { logUniform, oneOf } from "./choices.ts";
import { checkFreshReads } from "./process-faults.ts";
import type { Testbed } from "./testbed.ts";

/**
 * The minimum and maximum length of a partition. Long partitions exceed the heartbeat deadline of a node, and make
 * gossip declare a failure.
 */
const PARTITION_RANGE_MS = [500, 45_000] as const;

const shapes = {
  full: (one, other) => [
    { from: one, to: other },
    { from: other, to: one },
  ],
  "packets out": (one, other) => [{ from: one, to: other }],
  "packets in": (one, other) => [{ from: other, to: one }],
  "connections out": (one, other) => [{ from: one, to: other, sparesReplies: true }],
  "connections in": (one, other) => [{ from: other, to: one, sparesReplies: true }],
} satisfies Record<string, (one: string, other: string) => Cut[]>;

type Shape = keyof typeof shapes;

export function cutsBetween(server: RegionServer, others: readonly RegionServer[], shape: Shape = "full"): Cut[] {
  return others.flatMap(({ host }) => shapes[shape](server.host, host));
}

/** Goes through all kinds of partitions in turn. */
export async function partitionRandom(testbed: Testbed, round: number): Promise<void> {
  const kinds = ["full", "link", "all", ...(Object.keys(shapes).reverse() as Shape[])] as const;
  const kind = kinds[round % kinds.length] ?? "full";
  const lengthMs = logUniform(testbed.random, ...PARTITION_RANGE_MS);
  if (kind === "link") await cutOneLink(testbed, lengthMs);
  else if (kind === "all") await separateAll(testbed, lengthMs);
  else await isolate(testbed, await testbed.victim(), kind, lengthMs);
}

/**
 * Cuts a server off. The others must accept a write meanwhile, and the isolated server must not report that write as
 * missing.
 */
export async function isolate(testbed: Testbed, server: RegionServer, shape: Shape, lengthMs: number): Promise<void> {
  const others = testbed.except(server);
  testbed.note(shape === "full" ? "full partitions" : "one-way partitions", server, `${shape}, ${lengthMs} ms`);
  testbed.load.burst();
  await testbed.network.cut(cutsBetween(server, others, shape));
  const path = await testbed.load.write(others);
  await Promise.all([checkFreshReads(testbed, server, path), healAfter(testbed, lengthMs)]);
}

async function cutOneLink(testbed: Testbed, lengthMs: number): Promise<void> {
  const leader = await testbed.region.leader();
  const follower = oneOf(testbed.random, testbed.except(leader));
  testbed.note("cut links", leader, `${follower.name}, ${lengthMs} ms`);
  await testbed.network.cut(cutsBetween(leader, [follower]));
  const path = await testbed.load.write(testbed.except(leader, follower));
  await Promise.all([checkFreshReads(testbed, follower, path), healAfter(testbed, lengthMs)]);
}

async function separateAll(testbed: Testbed, lengthMs: number): Promise<void> {
  const { region, network } = testbed;
  testbed.note("partitions without a majority", await region.leader(), `${lengthMs} ms`);
  await network.cut(region.servers.flatMap((server) => cutsBetween(server, testbed.except(server), "packets out")));
  await checkNoWrites(testbed, "a write was acknowledged without a majority");
  await healAfter(testbed, lengthMs);
}

export async function checkNoWrites({ region, load }: Testbed, finding: string): Promise<void> {
  const paths = await Promise.all(region.running.map((server) => load.tryWrite(server)));
  assert.deepEqual(paths.filter(Boolean), [], finding);
}

async function healAfter(testbed: Testbed, lengthMs: number): Promise<void> {
  await sleep(lengthMs);
  await testbed.network.heal();
  const healedMs = performance.now();
  await testbed.recovered();
  testbed.figures.time("full health after a partition", performance.now() - healedMs);
}
