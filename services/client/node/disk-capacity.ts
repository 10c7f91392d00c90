import { join } from "node:path";
import { failureOf, type Logger, ok, type Result, type Timers } from "#core/base";
import type { Node } from "#core/model";
import type { AllocRunner } from "#client/alloc";
import { diskSpace } from "#client/fingerprint";
import { readOrSetAside, writeChecked } from "#client/state";
import type { ClientConfig } from "./config.ts";

const VERSIONS = { current: 1, oldest: 1 };
const MIB = 1024 * 1024;
const MEASURE_EVERY_MS = 10_000;
/** Every change of the capacity is a write to the log of the servers, so smaller gains are not reported. */
const GAIN_MIB_MIN = 16;
const GAIN_SHARE_MIN = 0.05;

interface Stored {
  readonly largestMib: number;
}

export interface DiskWatch {
  readonly config: ClientConfig;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  node(): Node;
  changed(node: Node): void;
}

/**
 * The disk space that a node offers to allocations. It follows the free space upwards, but never downwards, because
 * the servers already subtract what the allocations have reserved. For the same reason, the free space is too low a
 * measure for an agent that takes over allocations, so the largest capacity so far is stored for it.
 */
export class DiskCapacity {
  readonly #path: string;
  #largestMib = 0;
  #storedMib = 0;
  /** The space that the allocations from an earlier agent have reserved. */
  #inheritedMib = 0;

  constructor(stateDirectory: string) {
    this.#path = join(stateDirectory, "disk.json");
  }

  restore(runners: Iterable<Pick<AllocRunner, "allocation" | "isDone">>, logger: Logger): Result<void> {
    const read = readOrSetAside(this.#path, VERSIONS, logger);
    if (!read.ok) return read;
    for (const { allocation, isDone } of runners)
      if (!isDone) this.#inheritedMib += allocation.allocatedResources?.shared.diskMb ?? 0;
    this.#storedMib = (read.value as Stored | undefined)?.largestMib ?? 0;
    if (this.#inheritedMib > 0) this.#largestMib = this.#storedMib;
    return ok(undefined);
  }

  /** Measures the disk now and then regularly, unless `disk_free_mb` sets the capacity. */
  watch(watch: DiskWatch): void {
    const { config, timers, logger, signal } = watch;
    if (config.fingerprint.diskFreeMib > 0) return;
    const measure = (isWorthReporting: (capacityMib: number, reportedMib: number) => boolean): void => {
      try {
        const { capacityMib, freeMib } = this.#measure(config);
        const reportedMib = watch.node().nodeResources?.disk.diskMb ?? 0;
        const isReported = isWorthReporting(capacityMib, reportedMib);
        if (isReported) watch.changed(withDisk(watch.node(), capacityMib, freeMib));
        this.#remember(isReported ? capacityMib : reportedMib);
      } catch (error) {
        // The garbage collector already warns of a disk that cannot be measured.
        logger.log("debug", `cannot measure the disk of allocations: ${failureOf(error).message}`);
      }
    };
    const again = (): void => {
      measure(isLargeGain);
      timer = timers.after(MEASURE_EVERY_MS, again);
    };
    let timer = timers.after(MEASURE_EVERY_MS, again);
    signal.addEventListener("abort", () => timer.cancel());
    measure((capacityMib, reportedMib) => capacityMib > reportedMib);
  }

  #measure({ allocDirectory, fingerprint }: ClientConfig): { capacityMib: number; freeMib: number } {
    const disk = diskSpace(allocDirectory);
    const totalMib = fingerprint.diskTotalMib || disk.totalMib;
    // The inherited allocations may account for the space that is missing now, but only up to their reservations.
    const earlierMib = Math.min(this.#largestMib, disk.freeMib + this.#inheritedMib);
    const promisedMib = this.#inheritedMib > 0 ? this.#inheritedMib + fingerprint.reserved.diskMib : 0;
    const capacityMib = Math.min(totalMib, Math.max(disk.freeMib, earlierMib, promisedMib));
    return { capacityMib, freeMib: Math.min(totalMib, disk.freeMib) };
  }

  /** Stores the largest capacity. If the disk is full, the next measurement tries again. */
  #remember(capacityMib: number): void {
    const largestMib = (this.#largestMib = Math.max(this.#largestMib, capacityMib));
    if (largestMib === this.#storedMib) return;
    if (writeChecked(this.#path, VERSIONS.current, { largestMib } satisfies Stored).ok) this.#storedMib = largestMib;
  }
}

function isLargeGain(capacityMib: number, reportedMib: number): boolean {
  return capacityMib - reportedMib >= Math.max(GAIN_MIB_MIN, reportedMib * GAIN_SHARE_MIN);
}

function withDisk(node: Node, capacityMib: number, freeMib: number): Node {
  return {
    ...node,
    attributes: { ...node.attributes, "unique.storage.bytesfree": String(freeMib * MIB) },
    nodeResources: node.nodeResources && { ...node.nodeResources, disk: { diskMb: capacityMib } },
  };
}
