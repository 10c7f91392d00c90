import type { Usage } from "./usage.ts";

interface Sum {
  readonly priority: number;
  cpuMhz: number;
  memoryMib: number;
  diskMib: number;
  allocations: number;
}

/** The resources that more important jobs could take from the allocations of a node. */
export interface Evictable {
  readonly cpuMhz: number;
  readonly memoryMib: number;
  readonly diskMib: number;
}

/**
 * Sums up the resources that the live allocations of one node use, for each priority of their jobs. The scheduler can
 * therefore tell without visiting the allocations whether evicting some of them would make enough room.
 */
export class PrioritySums {
  /** The sums are ordered by priority. Most nodes have only one or two. */
  readonly #sums: Sum[] = [];

  /** Adds the resources of an allocation (`sign` 1) or subtracts them (-1). */
  account(priority: number, usage: Usage, sign: 1 | -1): void {
    const sums = this.#sums;
    let at = 0;
    while (at < sums.length && (sums[at] as Sum).priority < priority) at++;
    if (sums[at]?.priority !== priority)
      sums.splice(at, 0, { priority, cpuMhz: 0, memoryMib: 0, diskMib: 0, allocations: 0 });
    const sum = sums[at] as Sum;
    sum.cpuMhz += sign * usage.cpuMhz;
    sum.memoryMib += sign * usage.memoryMib;
    sum.diskMib += sign * usage.diskMib;
    sum.allocations += sign;
    if (sum.allocations === 0) sums.splice(at, 1);
  }

  /**
   * Adds up the usage of the allocations, starting with the lowest priority, until it covers `missing`. Returns the
   * priority at which that happens, 0 if nothing is missing, or undefined if all allocations up to `priorityMax`
   * together are not enough.
   */
  enoughAt(priorityMax: number, missing: Evictable): number | undefined {
    let { cpuMhz, memoryMib, diskMib } = missing;
    if (cpuMhz <= 0 && memoryMib <= 0 && diskMib <= 0) return 0;
    for (const sum of this.#sums) {
      if (sum.priority > priorityMax) return undefined;
      cpuMhz -= sum.cpuMhz;
      memoryMib -= sum.memoryMib;
      diskMib -= sum.diskMib;
      if (cpuMhz <= 0 && memoryMib <= 0 && diskMib <= 0) return sum.priority;
    }
    return undefined;
  }

  /** Returns the resources of the allocations whose priority is at most `priorityMax`. */
  upTo(priorityMax: number): Evictable {
    const room = { cpuMhz: 0, memoryMib: 0, diskMib: 0 };
    for (const sum of this.#sums) {
      if (sum.priority > priorityMax) break;
      room.cpuMhz += sum.cpuMhz;
      room.memoryMib += sum.memoryMib;
      room.diskMib += sum.diskMib;
    }
    return room;
  }
}
