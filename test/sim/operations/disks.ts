import { isBatchJob, isSystemJob } from "#core/model";
import { readAllocation } from "#core/store";
import type { Region } from "./region.ts";

/** The allocation that has the data of an instance. */
interface Holder {
  readonly id: string;
  readonly nodeId: string;
  readonly nameIndex: number;
  readonly createIndex: number;
  /** Whether the drain of its node is complete, so that an operator may have switched the machine off. */
  isAbandoned: boolean;
}

/** Follows the ephemeral disk of each instance from one allocation to the next, as docs/storage.md describes it. */
export class Disks {
  readonly #region: Region;
  /** The key is the id of the node for a system job, and the index of the instance for a service. */
  readonly #holders = new Map<string | number, Holder[]>();
  readonly #started = new Set<string>();

  constructor(region: Region) {
    this.#region = region;
  }

  drained(nodeId: string): void {
    const { store, clock, job } = this.#region;
    const node = store.nodes.get(nodeId);
    const isEarly = node?.status === "ready" && (node.drainStrategy?.forceDeadlineMs ?? 0) > clock.nowMs();
    if (!isEarly || job?.type !== "service") return;
    for (const holder of [...this.#holders.values()].flat()) holder.isAbandoned ||= holder.nodeId === nodeId;
  }

  /** Forgets the data that an operator has given up by stopping the job, lowering its count or purging a node. */
  forgetUnwanted(): void {
    const { wanted, store } = this.#region;
    for (const [key, holders] of this.#holders)
      if (holders.some(({ nameIndex, nodeId }) => nameIndex >= wanted || !store.nodes.get(nodeId)))
        this.#holders.delete(key);
  }

  /** Describes the allocations that have started without their data since the last call. */
  *losses(): Generator<string> {
    const { store, job, running } = this.#region;
    if (!job || isBatchJob(job)) return;
    for (const { id, nameIndex } of running) {
      const slot = store.allocations.slotOf(id);
      if (slot === undefined || this.#started.has(id)) continue;
      this.#started.add(id);
      const { alloc } = readAllocation(store, slot);
      const { nodeId, previousAllocation, nextAllocation, deploymentStatus, createIndex } = alloc;
      // A node that returns may start an allocation whose replacement has already taken the data.
      if (nextAllocation !== "") continue;
      const key = isSystemJob(job) ? nodeId : nameIndex;
      const holders = this.#holders.get(key) ?? [];
      const isCanary = deploymentStatus?.canary === true;
      if (isCanary && holders.length === 0) continue;
      this.#holders.set(key, [...holders, { id, nodeId, nameIndex, createIndex, isAbandoned: false }]);
      // An original that starts late and wins over its replacement has nothing to inherit.
      if (isCanary || holders.every((holder) => holder.createIndex > createIndex)) continue;
      if (previousAllocation === "") yield `${this.#region.nameOf(slot)} has no predecessor`;
      if (holders.some((holder) => holder.id === previousAllocation && holder.isAbandoned))
        yield `${this.#region.nameOf(slot)} needs data from a node whose drain was complete`;
    }
  }
}
