/** Measures what forwarding to another region adds to a request, beyond the round trip that it cannot avoid. */
import assert from "node:assert/strict";
import { DistantRegions, type RegionServer, rootComponents } from "#test/support";
import { withDataFolder } from "./data-folder.ts";
import { report, spreadOf } from "./ratio.ts";

const RUNS = 5;
const REQUESTS = 20;
const { ROUND_TRIP_MS, PROGRAMS } = DistantRegions;

const requests = new Map<string, RequestInit>([
  ["write", { method: "PUT", body: JSON.stringify({ Items: { value: "x".repeat(1024) } }) }],
  ["read", {}],
]);

export async function federation(): Promise<boolean> {
  if (!rootComponents(...PROGRAMS)) {
    process.stdout.write(`skipped federation: it needs root and ${PROGRAMS.join(", ")}\n`);
    return true;
  }
  return withDataFolder(async (folder) => {
    const distant = new DistantRegions(folder, { names: ["eu", "us"], clients: 0 });
    try {
      await distant.start();
      let isMet = true;
      for (const [name, request] of requests)
        isMet = (await compare(distant, name, { ...request, headers: { "X-Nomad-Token": distant.token } })) && isMet;
      return isMet;
    } finally {
      await distant.close();
    }
  });
}

/** Compares a request that a follower of `eu` forwards to the leader of `us` with one that goes there directly. */
async function compare({ regions: [eu, us] }: DistantRegions, name: string, request: RequestInit): Promise<boolean> {
  const [leader, [entry] = []] = [await us?.leader(), await eu?.followers()];
  assert.ok(leader && entry);
  const runs: { localMs: number; forwardedMs: number }[] = [];
  // The first run is a warm-up, which also opens the connections.
  for (let run = 0; run <= RUNS; run++) runs.push(await measure(leader, entry, request));
  runs.shift();
  assert.ok(
    runs.every(({ forwardedMs }) => forwardedMs >= ROUND_TRIP_MS),
    "the network does not delay the packets",
  );
  report({ name: `p50 of a local ${name} in ms`, values: runs.map(({ localMs }) => localMs) });
  report({ name: `p50 of a forwarded ${name} in ms`, values: runs.map(({ forwardedMs }) => forwardedMs) });
  const values = runs.map(({ localMs, forwardedMs }) => forwardedMs / (localMs + ROUND_TRIP_MS));
  return report({ name: `forwarded ${name} ÷ (local ${name} + ${ROUND_TRIP_MS} ms)`, values, atMost: 1.2 });
}

/** Alternates between direct and forwarded requests, so that other work on the machine affects both alike. */
async function measure(
  leader: RegionServer,
  entry: RegionServer,
  request: RequestInit,
): Promise<{ localMs: number; forwardedMs: number }> {
  const [localMs, forwardedMs]: [number[], number[]] = [[], []];
  for (let count = 0; count < REQUESTS; count++) {
    localMs.push(await timeMs(leader, request));
    forwardedMs.push(await timeMs(entry, request));
  }
  return { localMs: spreadOf(localMs).median, forwardedMs: spreadOf(forwardedMs).median };
}

async function timeMs({ address }: RegionServer, request: RequestInit): Promise<number> {
  const startedMs = performance.now();
  const answer = await fetch(`${address}/v1/var/bench?region=us`, request);
  const text = await answer.text();
  assert.ok(answer.ok, text);
  return performance.now() - startedMs;
}
