/**
 * Keeps the instances of a group with `stop_on_client_after` from running twice. A plan is first made as for any other
 * group, so that an old allocation continues if its replacement fits nowhere. The replacements are then taken out again
 * as long as their predecessors may still run.
 */
import { type Evaluation, newEvaluation } from "#core/model";
import { isExclusive, isStopping, mayStillRun, type Store } from "#core/store";
import type { GroupPlacements, PlannedPlacement } from "./placements.ts";
import type { FollowUpOrigin } from "./reschedule.ts";
import type { Stop } from "./stops.ts";

/** The interval at which a job is evaluated while its new allocations wait for their predecessors. */
const PREDECESSOR_CHECK_MS = 60_000;

/** A new allocation that is not placed yet. */
export interface Withheld {
  readonly group: string;
  /** The slot of the earlier allocation that may still run. */
  readonly predecessor: number;
}

/** The parts of a decision that the wait affects. */
interface Changes {
  readonly placed: readonly GroupPlacements[];
  readonly withheld?: readonly Withheld[];
  readonly stopped: readonly Stop[];
  readonly followUps: readonly Evaluation[];
}

/** Takes the placements out of a decision that could start a second copy. `slots` are all allocations of the job. */
export function withoutSecondCopies<Decision extends Changes>(
  store: Store,
  slots: readonly number[],
  decision: Decision,
  origin: FollowUpOrigin,
): Decision {
  const exclusive = slots.filter((slot) => isExclusive(store, slot));
  if (exclusive.length === 0) return decision;
  const stopped = new Set(decision.stopped.map(({ slot }) => slot));
  const leaving = exclusive.filter((slot) => stopped.has(slot) || isStopping(store, slot));
  const running = new Set(leaving.filter((slot) => mayStillRun(store, slot, origin.nowMs)));
  const { placed, withheld } = withhold(store, decision.placed, running);
  return {
    ...decision,
    placed,
    withheld,
    stopped: decision.stopped.flatMap((stop) => (running.has(stop.slot) ? notYetLost(store, stop) : stop)),
    followUps: [...decision.followUps, ...checksOf(store, withheld.length > 0, origin)],
  };
}

/** An allocation on a silent node is unknown instead of lost until the node must have stopped it. */
function notYetLost(store: Store, stop: Stop): Stop[] {
  if (stop.clientStatus !== "lost") return [stop];
  const isNoted = isStopping(store, stop.slot) && store.allocations.clientAt(stop.slot) === "unknown";
  return isNoted ? [] : [{ ...stop, clientStatus: "unknown" }];
}

/** Withholds the placements that have the name of an allocation in `running`, or replace one under another name. */
function withhold(
  { allocations }: Store,
  planned: readonly GroupPlacements[],
  running: ReadonlySet<number>,
): { readonly placed: GroupPlacements[]; readonly withheld: Withheld[] } {
  const nameOf = (slot: number): string => `${allocations.groupAt(slot)}[${allocations.columns.nameIndex.get(slot)}]`;
  const byName = new Map([...running].map((slot) => [nameOf(slot), slot]));
  const byId = new Map([...running].map((slot) => [allocations.idAt(slot), slot]));
  const withheld: Withheld[] = [];
  const isFree = (group: string, { nameIndex, placement }: PlannedPlacement): boolean => {
    const predecessor = byName.get(`${group}[${nameIndex}]`) ?? byId.get(placement?.previousAllocation ?? "");
    if (predecessor !== undefined) withheld.push({ group, predecessor });
    return predecessor === undefined;
  };
  const placed = planned.map((batch) => ({
    ...batch,
    placements: batch.placements.filter((each) => isFree(batch.group.name, each)),
  }));
  return { placed: placed.filter(({ placements }) => placements.length > 0), withheld };
}

/**
 * Keeps one evaluation pending while placements are withheld, and cancels it afterwards. Without it, a job with no
 * other allocation would count as dead. It also makes up for a report that crosses the plan and so causes no evaluation.
 */
function checksOf(store: Store, isWaiting: boolean, { evaluation, nowMs, newId }: FollowUpOrigin): Evaluation[] {
  const { id, namespace, jobId, jobModifyIndex } = evaluation;
  const trigger = "max-disconnect-timeout";
  const pending = store
    .openEvaluationsOf(namespace, jobId)
    .filter((each) => each.triggeredBy === trigger && each.waitUntilMs > nowMs && each.id !== id);
  const statusDescription = "no allocation waits for this evaluation any more";
  if (!isWaiting)
    return pending.map((each) => ({ ...each, status: "canceled", statusDescription, modifyTimeMs: nowMs }));
  if (pending.length > 0) return [];
  const known = { jobModifyIndex, waitUntilMs: nowMs + PREDECESSOR_CHECK_MS, previousEval: id };
  return [newEvaluation({ ...evaluation, id: jobId }, trigger, { id: newId(), nowMs }, known)];
}
