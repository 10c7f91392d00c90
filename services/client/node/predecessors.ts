import { type Allocation, hasEnded } from "#core/model";
import type { AllocRunner } from "#client/alloc";
import type { AllocationBatch } from "#client/link";

/** Finds the earlier allocations on this node whose place or data a new allocation takes. */
export class Predecessors {
  readonly #runners: ReadonlyMap<string, AllocRunner>;
  /** The predecessors of ended allocations. One that was lost before this node received it has no runner to ask. */
  readonly #ofEnded = new Map<string, string>();

  constructor(runners: ReadonlyMap<string, AllocRunner>) {
    this.#runners = runners;
  }

  note({ isFull, changed, removed }: AllocationBatch): void {
    if (isFull) this.#ofEnded.clear();
    for (const { id, clientStatus, previousAllocation } of changed)
      if (hasEnded(clientStatus)) this.#ofEnded.set(id, previousAllocation);
    for (const id of removed) this.#ofEnded.delete(id);
  }

  /** Finds the predecessor that has the data. One that was stopped before it began has never received it. */
  dataSourceOf({ previousAllocation }: Allocation): AllocRunner | undefined {
    const previous = this.#nearest(previousAllocation);
    return previous?.hasBegun === false ? (this.dataSourceOf(previous.allocation) ?? previous) : previous;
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
