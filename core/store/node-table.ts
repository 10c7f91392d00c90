import { assert } from "#core/base";
import { codeOf, type Node, nodeEligibilities, nodeStatuses } from "#core/model";
import { type NodeAddresses, nodeAddressesOf } from "./node-addresses.ts";
import { NodeColumn } from "./node-column.ts";
import { NumberPool } from "./number-pool.ts";
import { type HostPort, PortSet, reachOf } from "./port-set.ts";
import { PrioritySums } from "./priority-sums.ts";
import { SharedValues } from "./shared-values.ts";
import type { Usage } from "./usage.ts";
import { UuidIndex, type UuidWords, uuidWords } from "./uuid-index.ts";
import type { Walk } from "./walk.ts";
import { VolumeCounts } from "./volume-counts.ts";

/** The values of nodes that the scheduler reads, by slot. Capacities are those that remain after reservations. */
export interface NodeColumns {
  readonly status: NodeColumn;
  readonly eligibility: NodeColumn;
  readonly computedClass: NodeColumn;
  readonly datacenter: NodeColumn;
  readonly pool: NodeColumn;
  readonly cpuMhz: NodeColumn;
  readonly memoryMib: NodeColumn;
  readonly diskMib: NodeColumn;
  readonly usedCpuMhz: NodeColumn;
  readonly usedMemoryMib: NodeColumn;
  readonly usedDiskMib: NodeColumn;
  /** The number of allocations that use resources of the node. */
  readonly liveAllocations: NodeColumn;
  /** The number of all allocations on the node, including those that have ended. */
  readonly allocations: NodeColumn;
}

/**
 * Stores each node as the row with which it was registered, and as columns that include the total usage of its
 * allocations. If a node is deleted, its slot stays in use until no allocation refers to it.
 */
export class NodeTable {
  /** The names of all computed classes, datacenters and pools. */
  readonly names = new SharedValues<string>();
  readonly columns: NodeColumns = makeColumns();
  readonly volumeUses = new VolumeCounts();
  readonly #rows: (Node | undefined)[] = [];
  readonly #addresses: (NodeAddresses | undefined)[] = [];
  readonly #ports: (PortSet | undefined)[] = [];
  readonly #cores: (Set<number> | undefined)[] = [];
  readonly #devices: (Map<string, number> | undefined)[] = [];
  readonly #prioritySums: (PrioritySums | undefined)[] = [];
  readonly #slots = new NumberPool();
  readonly #ids = new UuidIndex();
  readonly #draining = new Set<number>();
  #size = 0;

  /** The number of registered nodes. */
  get size(): number {
    return this.#size;
  }

  /** The slots of the nodes that are being drained. */
  get draining(): ReadonlySet<number> {
    return this.#draining;
  }

  /** All slots in use are below this number. Some slots below it may be free. */
  get slotEnd(): number {
    return this.#slots.end;
  }

  /** Returns the slot of a registered node. */
  slotOf(id: string): number | undefined {
    const words = uuidWords(id);
    return words && this.slotOfWords(words);
  }

  /** Also finds a node that was removed. Its allocations keep its slot until they are collected. */
  anySlotOf(id: string): number | undefined {
    const words = uuidWords(id);
    return words && this.#ids.findWords(words);
  }

  slotOfWords(words: UuidWords): number | undefined {
    const slot = this.#ids.findWords(words);
    return slot === undefined || this.#rows[slot] === undefined ? undefined : slot;
  }

  at(slot: number): Node | undefined {
    return this.#rows[slot];
  }

  /** Returns the id of the node at a slot, even if the node was deleted. */
  idAt(slot: number): string {
    return this.#rows[slot]?.id ?? this.#ids.idAt(slot);
  }

  /** Returns the ids of these nodes as bytes, one after the other. */
  idBytesOf(slots: readonly number[]): Uint8Array {
    return this.#ids.bytesOf(slots);
  }

  get(id: string): Node | undefined {
    const slot = this.#ids.find(id);
    return slot === undefined ? undefined : this.#rows[slot];
  }

  /** Returns the nodes whose ids begin with `prefix`, ordered by id. */
  *values(prefix = "", walk: Walk = {}): Generator<Node> {
    for (const slot of this.#ids.withPrefix(prefix, walk)) {
      const node = this.#rows[slot];
      if (node) yield node;
    }
  }

  /** Returns all slots in use, including those of deleted nodes that allocations still refer to. */
  slots(): Iterable<number> {
    return this.#ids.withPrefix();
  }

  /** The node must be registered. */
  addressesAt(slot: number): NodeAddresses {
    return (this.#addresses[slot] ??= nodeAddressesOf(this.#rows[slot] as Node));
  }

  /** The node must be registered. */
  isPortReserved(slot: number, port: HostPort): boolean {
    const { reserved, mapsAllAddresses } = this.addressesAt(slot);
    return reserved?.has(reachOf(port, mapsAllAddresses), port.value) ?? false;
  }

  /** Counts the ports of live allocations that keep a new one from getting this port. The node must be registered. */
  countBlockingPorts(slot: number, port: HostPort): number {
    return this.#ports[slot]?.countBlocking(port, this.addressesAt(slot).mapsAllAddresses) ?? 0;
  }

  /** Whether an allocation on the node has reserved this processor core. */
  isCoreTaken(slot: number, core: number): boolean {
    return this.#cores[slot]?.has(core) ?? false;
  }

  /** Returns the names of the device instances that live allocations hold, each with the priority of its holder. */
  heldDevicesAt(slot: number): ReadonlyMap<string, number> | undefined {
    return this.#devices[slot];
  }

  /** Returns the resources that the live allocations of a node use, summed up for each priority. */
  prioritySumsAt(slot: number): PrioritySums {
    return (this.#prioritySums[slot] ??= new PrioritySums());
  }

  upsert(node: Node): number {
    const slot = this.slotFor(node.id);
    if (this.#rows[slot]) this.#dropNames(slot);
    else this.#size++;
    this.#rows[slot] = node;
    this.#addresses[slot] = undefined;
    this.#writeColumns(slot, node);
    if (node.drainStrategy) this.#draining.add(slot);
    else this.#draining.delete(slot);
    return slot;
  }

  /** Returns the slot for a node id, and assigns one if necessary. The node does not have to be registered. */
  slotFor(id: string): number {
    const known = this.#ids.find(id);
    if (known !== undefined) return known;
    const words = uuidWords(id);
    assert(words !== undefined, () => `node id ${JSON.stringify(id)} is not a UUID`);
    const slot = this.#slots.take();
    for (const column of Object.values(this.columns) as NodeColumn[]) column.set(slot, 0);
    this.#rows[slot] = undefined;
    this.#ports[slot] = undefined;
    this.#cores[slot] = undefined;
    this.#devices[slot] = undefined;
    this.#prioritySums[slot] = undefined;
    this.columns.status.set(slot, DOWN);
    this.#ids.insert(words, slot);
    return slot;
  }

  delete(id: string): void {
    const slot = this.slotOf(id);
    if (slot === undefined) return;
    this.#dropNames(slot);
    this.#rows[slot] = undefined;
    this.columns.status.set(slot, DOWN);
    this.#size--;
    this.#draining.delete(slot);
    this.#release(slot);
  }

  /** Counts an allocation that begins (`change` 1) or ceases (-1) to refer to the node. */
  countAllocation(slot: number, change: 1 | -1): void {
    this.columns.allocations.add(slot, change);
    if (change === -1) this.#release(slot);
  }

  /**
   * Adds the resources of an allocation to the sums of its node (`sign` 1) or subtracts them (-1). `priority` is that
   * of its job.
   */
  account(slot: number, usage: Usage, priority: number, sign: 1 | -1): void {
    this.prioritySumsAt(slot).account(priority, usage, sign);
    this.columns.usedCpuMhz.add(slot, sign * usage.cpuMhz);
    this.columns.usedMemoryMib.add(slot, sign * usage.memoryMib);
    this.columns.usedDiskMib.add(slot, sign * usage.diskMib);
    this.columns.liveAllocations.add(slot, sign);
    if (usage.volumes) this.volumeUses.add(slot, usage.volumes, sign);
    if (usage.cores) this.#accountCores(slot, usage.cores, sign);
    if (usage.devices) this.#accountDevices(slot, usage.devices, priority, sign);
    if (usage.ports.length === 0) return;
    const ports = (this.#ports[slot] ??= new PortSet());
    for (const port of usage.ports) ports.account(port, sign);
  }

  #accountCores(slot: number, cores: readonly number[], sign: 1 | -1): void {
    const taken = (this.#cores[slot] ??= new Set());
    for (const core of cores) {
      if (sign === 1) taken.add(core);
      else taken.delete(core);
    }
  }

  #accountDevices(slot: number, instances: readonly string[], priority: number, sign: 1 | -1): void {
    const held = (this.#devices[slot] ??= new Map());
    for (const instance of instances) {
      if (sign === 1) held.set(instance, priority);
      else held.delete(instance);
    }
  }

  recycle(): void {
    this.#slots.recycle();
    this.names.recycle();
  }

  /** Frees the slot of a deleted node once no allocation refers to it. */
  #release(slot: number): void {
    if (this.#rows[slot] !== undefined || this.columns.allocations.get(slot) > 0) return;
    this.#ids.remove(slot);
    this.#slots.giveBack(slot);
  }

  #writeColumns(slot: number, node: Node): void {
    const { columns } = this;
    const [total, reserved] = [node.nodeResources, node.reservedResources];
    const name = (text: string): number => this.names.use(text, () => text);
    columns.status.set(slot, codeOf(nodeStatuses, node.status));
    columns.eligibility.set(slot, codeOf(nodeEligibilities, node.schedulingEligibility));
    columns.computedClass.set(slot, name(node.computedClass));
    columns.datacenter.set(slot, name(node.datacenter));
    columns.pool.set(slot, name(node.nodePool));
    columns.cpuMhz.set(slot, (total?.cpu.cpuShares ?? 0) - (reserved?.cpu.cpuShares ?? 0));
    columns.memoryMib.set(slot, (total?.memory.memoryMb ?? 0) - (reserved?.memory.memoryMb ?? 0));
    columns.diskMib.set(slot, (total?.disk.diskMb ?? 0) - (reserved?.disk.diskMb ?? 0));
  }

  #dropNames(slot: number): void {
    for (const column of [this.columns.computedClass, this.columns.datacenter, this.columns.pool])
      this.names.drop(column.get(slot));
  }
}

const DOWN = codeOf(nodeStatuses, "down");

function makeColumns(): NodeColumns {
  return {
    status: new NodeColumn(),
    eligibility: new NodeColumn(),
    computedClass: new NodeColumn(),
    datacenter: new NodeColumn(),
    pool: new NodeColumn(),
    cpuMhz: new NodeColumn(),
    memoryMib: new NodeColumn(),
    diskMib: new NodeColumn(),
    usedCpuMhz: new NodeColumn(),
    usedMemoryMib: new NodeColumn(),
    usedDiskMib: new NodeColumn(),
    liveAllocations: new NodeColumn(),
    allocations: new NodeColumn(),
  };
}
