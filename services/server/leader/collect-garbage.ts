import type { Clock, Result } from "#core/base";
import { ok, slicesOf, slicesWithin } from "#core/base";
import type { Command } from "#core/fsm";
import { findGarbage, type Garbage, type GarbageRules } from "#core/pipeline";
import { rowKey, type Store } from "#core/store";
import { inTurns } from "#server/worker";

/** The maximum number of rows that one log entry removes, because an entry is applied without yielding. */
const IDS_PER_ENTRY = 100;
/**
 * The maximum size, in characters, of the list of jobs that one log entry removes. Job ids vary in length, so a count
 * would not limit the size. At up to three bytes per character, the list takes at most 300 kB.
 */
const JOB_CHARACTERS_PER_ENTRY = 100_000;
/** The estimated size of a job in that list, apart from its namespace and id. */
const JOB_CHARACTERS = 100;
const HOUR_MS = 3_600_000;

export const defaultGarbageRules: GarbageRules = {
  evaluationAgeMs: HOUR_MS,
  batchEvaluationAgeMs: 24 * HOUR_MS,
  jobAgeMs: 4 * HOUR_MS,
  nodeAgeMs: 24 * HOUR_MS,
  deploymentAgeMs: HOUR_MS,
};

/** Rules for a forced collection, which removes everything that is finished, regardless of its age. */
export const forcedGarbageRules: GarbageRules = {
  evaluationAgeMs: 0,
  batchEvaluationAgeMs: 0,
  jobAgeMs: 0,
  nodeAgeMs: 0,
  deploymentAgeMs: 0,
};

export interface GarbagePorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly clock: Clock;
  /** Resolves in a later turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
}

/** Finds rows that are finished and old enough, and removes them with log entries of limited size. */
export async function collectGarbage(ports: GarbagePorts, rules: GarbageRules): Promise<Result<unknown>> {
  const garbage = await inTurns(findGarbage(ports.store(), rules, ports.clock.nowMs()), ports);
  for (const payload of entriesOf(garbage, ports)) {
    const written = await ports.propose({ name: "reap", payload });
    if (!written.ok) return written;
  }
  return ok(undefined);
}

/**
 * Divides the garbage into log entries. The caller must apply each entry before it asks for the next. Jobs are removed
 * first, because a batch job without its allocations would run again. A job that has changed since the search stays,
 * and so do its evaluations and allocations. Allocations are removed before their evaluations, because the search finds
 * allocations through evaluations and would miss them if the leader stopped in between.
 */
function* entriesOf(garbage: Garbage, { store }: GarbagePorts): Generator<Garbage> {
  const { allocationIds, evaluationIds, jobs, nodeIds, deploymentIds } = garbage;
  const nothing: Garbage = { allocationIds: [], evaluationIds: [], jobs: [], nodeIds: [], deploymentIds: [] };
  const charactersOf = ({ namespace, id }: Garbage["jobs"][number]): number =>
    namespace.length + id.length + JOB_CHARACTERS;
  const staying = new Set<string>();
  for (const part of slicesWithin(jobs, charactersOf, JOB_CHARACTERS_PER_ENTRY)) {
    yield { ...nothing, jobs: part };
    for (const { namespace, id } of part) if (store().job(namespace, id)) staying.add(rowKey(namespace, id));
  }
  const mayGo = (evalId: string): boolean => {
    const evaluation = store().evaluations.get(evalId);
    return !evaluation || !staying.has(rowKey(evaluation.namespace, evaluation.jobId));
  };
  const mayAllocationGo = (id: string): boolean => {
    const slot = store().allocations.slotOf(id);
    return slot === undefined || mayGo(store().allocations.evaluationAt(slot));
  };
  for (const part of slicesOf(allocationIds, IDS_PER_ENTRY))
    yield { ...nothing, allocationIds: part.filter(mayAllocationGo) };
  for (const part of slicesOf(evaluationIds, IDS_PER_ENTRY)) yield { ...nothing, evaluationIds: part.filter(mayGo) };
  for (const part of slicesOf(nodeIds, IDS_PER_ENTRY)) yield { ...nothing, nodeIds: part };
  for (const part of slicesOf(deploymentIds, IDS_PER_ENTRY)) yield { ...nothing, deploymentIds: part };
}
