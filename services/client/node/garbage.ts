import { failureOf, type Logger, type TimerHandle, type Timers } from "#core/base";
import { diskSpace } from "#client/fingerprint";
import type { Allocations } from "./allocations.ts";
import type { GarbageConfig } from "./config.ts";

export interface GarbageOptions {
  readonly config: GarbageConfig;
  readonly allocations: Allocations;
  readonly allocDirectory: string;
  readonly removeExpiredLogs?: () => Promise<void>;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Removes finished allocations, oldest first, while there are too many or the disk is too full. */
export class GarbageCollector {
  readonly #options: GarbageOptions;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(options: GarbageOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = this.#options.timers.after(this.#options.config.intervalMs, () => {
      void this.#options.removeExpiredLogs?.();
      void this.collect().finally(() => {
        if (!this.#isStopped) this.start();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Removes finished allocations until no limit is exceeded, and returns how many it removed. */
  async collect(): Promise<number> {
    const kept = new Set<string>();
    let removed = 0;
    for (;;) {
      const reason = this.#reason();
      const batch = reason === undefined ? [] : this.#oldest(kept);
      if (reason === undefined || batch.length === 0) return removed;
      if (removed === 0 && kept.size === 0)
        this.#options.logger.log("info", `collecting finished allocations: ${reason}`);
      removed += await this.#destroy(batch, kept);
    }
  }

  /** Removes all finished allocations, for `system gc` and `client/gc`. */
  async collectAll(): Promise<number> {
    const kept = new Set<string>();
    let removed = 0;
    for (let batch = this.#oldest(kept); batch.length > 0; batch = this.#oldest(kept))
      removed += await this.#destroy(batch, kept);
    return removed;
  }

  #oldest(kept: ReadonlySet<string>): readonly string[] {
    const { allocations, config } = this.#options;
    return allocations.endedIds.filter((id) => !kept.has(id)).slice(0, config.parallelDestroys);
  }

  /**
   * Adds the allocations that were not removed to `kept`, so that they wait for the next collection. Retrying them at once
   * would starve the event loop, and stopping at them would leave all younger ones on the disk.
   */
  async #destroy(batch: readonly string[], kept: Set<string>): Promise<number> {
    const done = await Promise.all(batch.map((id) => this.#options.allocations.destroy(id)));
    for (const [index, id] of batch.entries()) if (!done[index]) kept.add(id);
    return done.filter(Boolean).length;
  }

  #reason(): string | undefined {
    const { config, allocations, allocDirectory } = this.#options;
    if (allocations.size > config.maxAllocs)
      return `${allocations.size} allocations, gc_max_allocs is ${config.maxAllocs}`;
    try {
      return this.#diskReason();
    } catch (error) {
      this.#options.logger.log("warn", `cannot measure the disk of allocations: ${failureOf(error).message}`, {
        hint: `check that ${allocDirectory} exists; until then, only gc_max_allocs limits finished allocations`,
      });
      return undefined;
    }
  }

  #diskReason(): string | undefined {
    const { config, allocDirectory } = this.#options;
    const disk = diskSpace(allocDirectory);
    if (disk.usedPercent > config.diskUsagePercent) return `the disk is ${Math.round(disk.usedPercent)} % full`;
    if (disk.inodesUsedPercent > config.inodeUsagePercent)
      return `${Math.round(disk.inodesUsedPercent)} % of the inodes are used`;
    return undefined;
  }
}
