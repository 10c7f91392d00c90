import { runSeed, type SeedResult } from "./run.ts";
import type { Profile } from "./swarm.ts";

/**
 * The order in which seeds get their profiles with `--profile all`. Three seeds in five are plain, one has membership
 * changes, and one has disk faults.
 */
const rotation: readonly Profile[] = ["plain", "membership", "plain", "disk", "plain"];

export function profileOf(seed: number, wanted: Profile | "all"): Profile {
  return wanted === "all" ? (rotation[seed % rotation.length] as Profile) : wanted;
}

/** Runs seeds one after another. Stops early if `observe` returns false. */
export function runSeeds(
  from: number,
  count: number,
  wanted: Profile | "all",
  observe: (result: SeedResult) => boolean,
): void {
  for (let seed = from; seed < from + count; seed++) if (!observe(runSeed(seed, profileOf(seed, wanted)))) return;
}
