import { withDataFolder } from "../data-folder.ts";
import { blockingQueries } from "./blocking.ts";
import { archiveOf, churn } from "./churn.ts";
import { FilledRegion } from "./region.ts";
import { fill, frozenViews, snapshots } from "./state.ts";

const JOBS = 1000;
const SMALL_JOBS = 10;

/**
 * Measures a state of a million allocations. docs/benchmarks.md explains the parts. `scale` multiplies the number of
 * jobs.
 */
export function store(scale: number): Promise<boolean> {
  const jobs = Math.ceil(JOBS * scale);
  return withDataFolder(async (folder) => {
    const { region, isMet } = await fill(jobs);
    const results = [isMet, snapshots(region.store), frozenViews(region, jobs)];
    const small = new FilledRegion(SMALL_JOBS);
    for (let number = 0; number < SMALL_JOBS; number++) small.run(`job-${number}`);
    results.push(
      await churn(await archiveOf(region.store, folder), await archiveOf(small.store, folder), jobs, folder),
    );
    return results.every(Boolean);
  });
}

export function waitingQueries(): Promise<boolean> {
  return withDataFolder(blockingQueries);
}
