import type { Clock, Result, Timers } from "#core/base";
import { ok, slicesOf, slicesWithin } from "#core/base";
import type { Command } from "#core/fsm";
import { findGarbage, type Garbage, type GarbageRules } from "#core/pipeline";
import type { Store } from "#core/store";

/** The time for which the search works in one turn of the event loop. */
const SLICE_MS = 5;
/** The maximum number of rows that one log entry removes, because an entry is applied without yielding. */
const IDS_PER_ENTRY = 250;
/**
 * The maximum characters of the jobs that one log entry removes. Job ids vary in length, so a count would not limit the
 * size. A character has at most three bytes.
 */
const JOB_CHARACTERS_PER_ENTRY = 100_000;
/** The size of the other fields of a job in an entry. */
const JOB_CHARACTERS = 100;

export interface GarbagePorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Finds rows that are finished and old enough, and removes them with log entries of limited size. */
export async function collectGarbage(ports: GarbagePorts, rules: GarbageRules): Promise<Result<unknown>> {
  for (const payload of entriesOf(await search(ports, rules))) {
    const written = await ports.propose({ name: "reap", payload });
    if (!written.ok) return written;
  }
  return ok(undefined);
}

/**
 * Allocations are removed before the rows that they belong to. If the leader stops in between, the next search still
 * finds the remaining ones through their evaluations.
 */
function* entriesOf({ allocationIds, evaluationIds, jobs, nodeIds, deploymentIds }: Garbage): Generator<Garbage> {
  const nothing: Garbage = { allocationIds: [], evaluationIds: [], jobs: [], nodeIds: [], deploymentIds: [] };
  for (const part of slicesOf(allocationIds, IDS_PER_ENTRY)) yield { ...nothing, allocationIds: part };
  for (const part of slicesOf(evaluationIds, IDS_PER_ENTRY)) yield { ...nothing, evaluationIds: part };
  const charactersOf = ({ namespace, id }: Garbage["jobs"][number]): number =>
    namespace.length + id.length + JOB_CHARACTERS;
  for (const part of slicesWithin(jobs, charactersOf, JOB_CHARACTERS_PER_ENTRY)) yield { ...nothing, jobs: part };
  for (const part of slicesOf(nodeIds, IDS_PER_ENTRY)) yield { ...nothing, nodeIds: part };
  for (const part of slicesOf(deploymentIds, IDS_PER_ENTRY)) yield { ...nothing, deploymentIds: part };
}

async function search({ store, clock, timers }: GarbagePorts, rules: GarbageRules): Promise<Garbage> {
  const finding = findGarbage(store(), rules, clock.nowMs());
  for (let sliceEndMs = clock.monotonicMs() + SLICE_MS; ; ) {
    const step = finding.next();
    if (step.done) return step.value;
    if (clock.monotonicMs() < sliceEndMs) continue;
    await new Promise<void>((resolve) => timers.after(0, resolve));
    sliceEndMs = clock.monotonicMs() + SLICE_MS;
  }
}
