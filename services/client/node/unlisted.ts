import type { Logger, TimerHandle } from "#core/base";
import type { Allocation } from "#core/model";
import type { AllocEnvironment, AllocRunner, AllocStore } from "#client/alloc";
import type { AllocationBatch } from "#client/link";
import { allocPlaces, hasData } from "#client/task";

const KEEP_MS = 24 * 3_600_000;
const HINT =
  "its job or this node was removed, or the servers have gone back to a snapshot or an old copy of their data directory; run the job again if you still need it";

/** Stops an allocation that the servers no longer have. Only this log can say why, because they know nothing of it. */
export function stopUnlisted(runner: AllocRunner, store: AllocStore, logger: Logger): void {
  const { id: allocId, name } = runner.allocation;
  if (!runner.isStopping)
    logger.log("warn", `${name} stops, because the servers no longer list it`, { allocId, hint: HINT });
  // If a newer snapshot brings the allocation back, this stop must not look like the end of its work.
  const stopped: Allocation = { ...runner.allocation, desiredStatus: "stop" };
  store.writeAllocation(stopped);
  runner.update(stopped);
  runner.stop(false);
}

/**
 * The sticky disks of allocations that the servers no longer list. After a restore, such a disk may hold the only copy
 * of its data, so the node keeps it for the replacement or for an operator.
 */
export class KeptDisks {
  readonly #environment: AllocEnvironment;
  readonly #expired: (allocId: string) => void;
  readonly #kept = new Map<string, { readonly timer: TimerHandle; readonly isProtected: boolean }>();

  constructor(environment: AllocEnvironment, expired: (allocId: string) => void) {
    this.#environment = environment;
    this.#expired = expired;
  }

  /** Whether the garbage collector must spare a disk, because the servers have at some time gone back to an older state. */
  isProtected(allocId: string): boolean {
    return this.#kept.get(allocId)?.isProtected ?? false;
  }

  keep({ id: allocId, name, createIndex }: Allocation, { index, restoreIndex = 0 }: AllocationBatch): void {
    if (this.#kept.has(allocId)) return;
    const { allocDirectory, logger, timers } = this.#environment;
    const timer = timers.after(KEEP_MS, () => {
      this.release(allocId);
      this.#expired(allocId);
    });
    this.#kept.set(allocId, { timer, isProtected: restoreIndex > 0 || createIndex > index });
    const places = allocPlaces(allocDirectory, allocId);
    if (!hasData(places)) return;
    logger.log("warn", `the sticky disk of ${name} is kept for up to a day in ${places.root}`, {
      allocId,
      hint: "the servers no longer list this allocation; if no replacement takes its data over, you may copy or delete that data",
    });
  }

  release(allocId: string): void {
    this.#kept.get(allocId)?.timer.cancel();
    this.#kept.delete(allocId);
  }

  close(): void {
    for (const allocId of this.#kept.keys()) this.release(allocId);
  }
}
