import type { Usage } from "./usage.ts";

interface Sum {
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
  readonly #sums = new Map<number, Sum>();

  /** Adds the resources of an allocation (`sign` 1) or subtracts them (-1). */
  account(priority: number, usage: Usage, sign: 1 | -1): void {
    let sum = this.#sums.get(priority);
    if (!sum) {
      sum = { cpuMhz: 0, memoryMib: 0, diskMib: 0, allocations: 0 };
      this.#sums.set(priority, sum);
    }
    sum.cpuMhz += sign * usage.cpuMhz;
    sum.memoryMib += sign * usage.memoryMib;
    sum.diskMib += sign * usage.diskMib;
    sum.allocations += sign;
    if (sum.allocations === 0) this.#sums.delete(priority);
  }

  /**
   * Adds up the usage of the allocations, starting with the lowest priority, until it covers `missing`. Returns the
   * priority at which that happens, 0 if nothing is missing, or undefined if all allocations up to `priorityMax`
   * together are not enough.
   */
  enoughAt(priorityMax: number, missing: Evictable): number | undefined {
    let { cpuMhz, memoryMib, diskMib } = missing;
    if (cpuMhz <= 0 && memoryMib <= 0 && diskMib <= 0) return 0;
    const priorities = [...this.#sums.keys()];
    if (priorities.length > 1) priorities.sort((left, right) => left - right);
    for (const priority of priorities) {
      if (priority > priorityMax) return undefined;
      const sum = this.#sums.get(priority) as Sum;
      cpuMhz -= sum.cpuMhz;
      memoryMib -= sum.memoryMib;
      diskMib -= sum.diskMib;
      if (cpuMhz <= 0 && memoryMib <= 0 && diskMib <= 0) return priority;
    }
    return undefined;
  }

  /** Returns the resources of the allocations whose priority is at most `priorityMax`. */
  upTo(priorityMax: number): Evictable {
    const room = { cpuMhz: 0, memoryMib: 0, diskMib: 0 };
    for (const [priority, sum] of this.#sums) {
      if (priority > priorityMax) continue;
      room.cpuMhz += sum.cpuMhz;
      room.memoryMib += sum.memoryMib;
      room.diskMib += sum.diskMib;
    }
    return room;
  }
}
