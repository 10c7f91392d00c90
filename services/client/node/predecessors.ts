import { type Allocation, hasEnded } from "#core/model";
import { events } from "#core/runner";
import { isKnownAsSameWork } from "#core/store";
import type { AllocRunner } from "#client/alloc";
import type { AllocationBatch } from "#client/link";
import { isListedAsFinished } from "./listed-status.ts";
import { isSticky } from "./occupancy.ts";

/** Finds the earlier allocations on this node whose place or data a new allocation takes. */
export class Predecessors {
  readonly #runners: ReadonlyMap<string, AllocRunner>;
  /** The predecessors of ended allocations. One that was lost before this node received it has no runner to ask. */
  readonly #ofEnded = new Map<string, string>();
  readonly #hasData: (runner: AllocRunner) => boolean;

  constructor(runners: ReadonlyMap<string, AllocRunner>, hasData: (runner: AllocRunner) => boolean) {
    this.#hasData = hasData;
    this.#runners = runners;
  }

  note({ isFull, changed, removed }: AllocationBatch): void {
    if (isFull) this.#ofEnded.clear();
    for (const { id, clientStatus, previousAllocation } of changed)
      if (hasEnded(clientStatus)) this.#ofEnded.set(id, previousAllocation);
    for (const id of removed) this.#ofEnded.delete(id);
  }

  /**
   * Finds the allocation that has the data. After a restore, the servers name one that has long since handed its data to
   * a successor, or they ask for that old allocation itself.
   */
  dataSourceOf(next: Allocation): AllocRunner | undefined {
    const named = this.#lastBegunBefore(next);
    if (!isSticky(next) || (named && this.#hasData(named))) return named;
    const successors = this.#successorsOf(named?.allocation.id ?? (next.previousAllocation || next.id));
    return successors.find((each) => (each.isStopping || each.isDone) && this.#hasData(each)) ?? named;
  }

  /** Whether only the servers' list can show that an allocation descends from another one on this node. */
  needsList({ id, namespace, jobId, previousAllocation }: Allocation): boolean {
    let earlierId = previousAllocation;
    for (
      let earlier = this.#runners.get(earlierId);
      earlier?.hasBegun === false;
      earlier = this.#runners.get(earlierId)
    )
      earlierId = earlier.allocation.previousAllocation;
    if (earlierId === "" || this.#runners.has(earlierId)) return false;
    const isOfSameJob = (other: Allocation): boolean =>
      other.id !== id && other.namespace === namespace && other.jobId === jobId;
    return [...this.#runners.values()].some(
      (runner) => isOfSameJob(runner.allocation) && (!runner.isDone || this.#hasData(runner)),
    );
  }

  /** Whether the allocation that `next` replaces has finished the same work after all, such as in its shutdown delay. */
  hasDoneWorkOf(next: Allocation): boolean {
    const isDoneBy = (runner: AllocRunner): boolean => standsInFor(next, runner.allocation) && runner.hasFinishedWork;
    let previous = this.#nearest(next.previousAllocation);
    while (previous?.hasBegun === false && standsInFor(next, previous.allocation))
      previous = this.#nearest(previous.allocation.previousAllocation);
    if (previous) return isDoneBy(previous);
    if (next.job?.type !== "sysbatch" || next.previousAllocation !== "") return false;
    // The servers name no predecessor when a sysbatch job returns to a node that was down.
    const counts = ({ allocation }: AllocRunner): boolean =>
      allocation.clientStatus === "lost" || isListedAsFinished(allocation);
    return [...this.#runners.values()].some((runner) => counts(runner) && isDoneBy(runner));
  }

  /** A predecessor that was stopped before it began has never received the data. */
  #lastBegunBefore({ previousAllocation }: Allocation): AllocRunner | undefined {
    const previous = this.#nearest(previousAllocation);
    return previous?.hasBegun === false ? (this.#lastBegunBefore(previous.allocation) ?? previous) : previous;
  }

  /** Returns an allocation and those that have replaced it, directly or through others. */
  #successorsOf(allocId: string): AllocRunner[] {
    const found = new Set([allocId]);
    for (const earlier of found)
      for (const [id, { allocation }] of this.#runners) if (allocation.previousAllocation === earlier) found.add(id);
    return [...found].flatMap((id) => this.#runners.get(id) ?? []);
  }

  /**
   * Finds an allocation that must end before this one can start. The search is recursive, because a predecessor may
   * have been stopped while it was itself still waiting for another allocation.
   */
  occupantOf({ previousAllocation, preemptedAllocations }: Allocation): AllocRunner | undefined {
    for (const id of [previousAllocation, ...(preemptedAllocations ?? [])]) {
      const runner = this.#nearest(id);
      const occupant = runner?.isDone === false ? runner : runner && this.occupantOf(runner.allocation);
      if (occupant) return occupant;
    }
    return undefined;
  }

  /** Returns the runner of an allocation, or else that of its latest predecessor that is no longer wanted. */
  #nearest(allocId: string): AllocRunner | undefined {
    let id = allocId;
    while (id !== "" && !this.#runners.has(id)) id = this.#ofEnded.get(id) ?? "";
    const runner = this.#runners.get(id);
    return id === allocId || runner?.isDone || runner?.isWanted === false ? runner : undefined;
  }
}

/** Whether `next` has the same work as `earlier`, and nobody has asked for another run, as `alloc stop` does. */
function standsInFor(next: Allocation, { job, namespace, name, desiredTransition }: Allocation): boolean {
  if (!job || !next.job || desiredTransition.migrate || desiredTransition.reschedule) return false;
  return namespace === next.namespace && name === next.name && isKnownAsSameWork(job, next.job);
}

/** Completes a replacement without starting its tasks. The servers then count its work as done. */
export function skipFinishedWork(runner: AllocRunner): void {
  runner.stop(true);
  runner.note(events.setup("Not started, because the previous allocation has finished the work"));
}
