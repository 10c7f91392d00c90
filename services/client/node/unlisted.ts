import { join } from "node:path";
import type { Logger, TimerHandle } from "#core/base";
import type { Allocation } from "#core/model";
import type { AllocEnvironment, AllocRunner, AllocStore } from "#client/alloc";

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
  readonly #timers = new Map<string, TimerHandle>();

  constructor(environment: AllocEnvironment, expired: (allocId: string) => void) {
    this.#environment = environment;
    this.#expired = expired;
  }

  has(allocId: string): boolean {
    return this.#timers.has(allocId);
  }

  keep({ id: allocId, name }: Allocation): void {
    if (this.has(allocId)) return;
    const { allocDirectory, logger, timers } = this.#environment;
    logger.log("warn", `the sticky disk of ${name} is kept for a day in ${join(allocDirectory, allocId)}`, {
      allocId,
      hint: "the servers no longer list this allocation; copy its data if you need it and no replacement takes it over",
    });
    const expire = (): void => {
      this.release(allocId);
      this.#expired(allocId);
    };
    this.#timers.set(allocId, timers.after(KEEP_MS, expire));
  }

  release(allocId: string): void {
    this.#timers.get(allocId)?.cancel();
    this.#timers.delete(allocId);
  }

  close(): void {
    for (const allocId of this.#timers.keys()) this.release(allocId);
  }
}
