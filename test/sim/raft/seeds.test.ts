import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { afterAll, describe, expect, it } from "vitest";
import { runSeed, type SeedResult } from "./run.ts";
import type { Profile } from "./swarm.ts";
import { RunTally } from "./tally.ts";
import type { ChunkTask } from "./worker.ts";

const CHUNK = 200;

/**
 * The seeds run in a worker thread that loads the built code. Under Vitest they would be slower, because it turns each
 * use of an import into a getter call.
 */
const worker = new Worker(new URL("../../../dist/test/sim/raft/worker.js", import.meta.url), { execArgv: [] });

afterAll(() => worker.terminate());

async function runChunk(profile: Profile, from: number): Promise<RunTally> {
  const tally = new RunTally();
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker thread, not a window
  worker.postMessage({ from, count: CHUNK, profile } satisfies ChunkTask);
  const [results] = (await once(worker, "message")) as [SeedResult[]];
  for (const result of results) tally.add(result);
  return tally;
}

describe.each([
  ["plain", 2_000],
  ["membership", 400],
  ["disk", 200],
] as const)("%s worlds", (profile, count) => {
  for (let from = 1; from <= count; from += CHUNK)
    it(`keep all invariants, from seed ${from}`, async () => {
      const tally = await runChunk(profile, from);
      expect(tally.failures.map((result) => [result.seed, result.failure?.message])).toEqual([]);
      expect(tally.counting / CHUNK).toBeGreaterThan(0.9);
      expect(tally.acknowledged / CHUNK).toBeGreaterThan(200);
      expect(tally.leaderChanges / CHUNK).toBeGreaterThan(2);
    });
});

it("a seed always has the same trace", () => {
  for (const profile of ["plain", "membership", "disk"] as const)
    for (let seed = 1; seed <= 10; seed++) expect(runSeed(seed, profile).hash).toBe(runSeed(seed, profile).hash);
});
