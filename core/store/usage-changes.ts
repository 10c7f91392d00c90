import { rivalUses, type VolumeUse } from "#core/model";
import type { NodeTable } from "./node-table.ts";
import { blocksPort, type HostPort, PORTS } from "./port-set.ts";
import type { QuotaAccount } from "./quota-account.ts";
import type { Charge } from "./quota-meters.ts";
import type { Usage } from "./usage.ts";
import { addTo, VolumeCounts } from "./volume-counts.ts";

/** The changes to the sums of one node. */
interface NodeChange {
  cpuMhz: number;
  memoryMib: number;
  diskMib: number;
}

const unchanged: Readonly<NodeChange> = { cpuMhz: 0, memoryMib: 0, diskMib: 0 };

/** The fractions of a node's CPU and memory that are free, from 0 to 1. */
export interface FreeShares {
  cpu: number;
  memory: number;
}

/** The number of a processor core, or the name of a device instance. */
type Unit = number | string;

export type Dimension = "cpu" | "memory" | "disk" | "single-writer host volume" | "CSI volume";

/**
 * The changes that a plan, or all plans that are being written to the log, would make to the resources of nodes. They
 * are an overlay: each read adds them to the sums in the store. The node table is therefore never copied, and the cost
 * of a plan depends only on the nodes that it touches.
 */
export class UsageChanges {
  readonly nodes: NodeTable;
  /** Returns what each of the plans that are being written will still add to the usage of a quota. */
  pendingCharges: ((quota: QuotaAccount) => Charge[]) | undefined;
  readonly #beneath: UsageChanges | undefined;
  readonly #changes = new Map<number, NodeChange>();
  readonly #taken = new Claims();
  readonly #freed = new Claims();
  /** The latest lookup in `#changes`. A placement asks about the same node a dozen times in a row. */
  #latestSlot = -1;
  #latest: NodeChange | undefined;
  #volumeUses: VolumeCounts | undefined;

  /** `beneath` contains other changes that must be counted too. */
  constructor(nodes: NodeTable, beneath?: UsageChanges) {
    this.nodes = nodes;
    this.#beneath = beneath;
  }

  take(slot: number, usage: Usage): void {
    this.#add(slot, usage, 1);
    this.#taken.add(slot, usage);
  }

  /** Undoes an earlier `take`. */
  untake(slot: number, usage: Usage): void {
    const change = this.#add(slot, usage, -1);
    this.#taken.delete(slot, usage);
    if (change.cpuMhz === 0 && change.memoryMib === 0 && change.diskMib === 0) this.#changes.delete(slot);
    this.#latestSlot = -1;
  }

  /** Frees the resources of an allocation that the plan stops. Placements in the same plan may use them. */
  free(slot: number, usage: Usage): void {
    this.#add(slot, usage, -1);
    this.#freed.add(slot, usage);
  }

  usedCpuMhz(slot: number): number {
    return this.nodes.columns.usedCpuMhz.get(slot) + this.#total(slot).cpuMhz;
  }

  usedMemoryMib(slot: number): number {
    return this.nodes.columns.usedMemoryMib.get(slot) + this.#total(slot).memoryMib;
  }

  /**
   * Computes the shares that would stay free after adding `usage` to the node, and writes them to `result`. Reusing
   * that object avoids garbage, because this runs for every node in every evaluation.
   */
  measureFree(slot: number, usage: Usage, result: FreeShares): void {
    const { columns } = this.nodes;
    const { cpuMhz, memoryMib } = this.#total(slot);
    result.cpu = 1 - (columns.usedCpuMhz.get(slot) + cpuMhz + usage.cpuMhz) / columns.cpuMhz.get(slot);
    result.memory = 1 - (columns.usedMemoryMib.get(slot) + memoryMib + usage.memoryMib) / columns.memoryMib.get(slot);
  }

  /** Returns the first resource of which the node has too little for `usage`. Ports are not checked. */
  lacks(slot: number, usage: Usage): Dimension | undefined {
    const { columns } = this.nodes;
    const busy = usage.volumes && this.busyVolume(slot, usage);
    if (busy) return busy.csi ? "CSI volume" : "single-writer host volume";
    const { cpuMhz, memoryMib, diskMib } = this.#total(slot);
    if (columns.usedCpuMhz.get(slot) + cpuMhz + usage.cpuMhz > columns.cpuMhz.get(slot)) return "cpu";
    if (columns.usedMemoryMib.get(slot) + memoryMib + usage.memoryMib > columns.memoryMib.get(slot)) return "memory";
    return columns.usedDiskMib.get(slot) + diskMib + usage.diskMib > columns.diskMib.get(slot) ? "disk" : undefined;
  }

  /** Returns what the node lacks of each resource for `usage`. The value is 0 or negative if it has enough. */
  shortage(slot: number, usage: Usage): Omit<Usage, "ports"> {
    const { columns } = this.nodes;
    return {
      cpuMhz: this.usedCpuMhz(slot) + usage.cpuMhz - columns.cpuMhz.get(slot),
      memoryMib: this.usedMemoryMib(slot) + usage.memoryMib - columns.memoryMib.get(slot),
      diskMib: columns.usedDiskMib.get(slot) + this.#total(slot).diskMib + usage.diskMib - columns.diskMib.get(slot),
    };
  }

  /**
   * Returns a volume of `usage` that conflicts with another allocation, because one of them must be the only writer.
   */
  busyVolume(slot: number, { volumes }: Usage): VolumeUse | undefined {
    return volumes?.find((use) => {
      // A CSI volume has up to ten kinds of rivals, and this runs for every instance on every node.
      if (use.csi && this.#csiUsers(use) === 0) return false;
      return rivalUses(use).some((rival) => this.#volumeUsers(slot, rival) > 0);
    });
  }

  #csiUsers(use: VolumeUse): number {
    const before = this.#beneath ? this.#beneath.#csiUsers(use) : this.nodes.volumeUses.total(use);
    return before + (this.#volumeUses?.total(use) ?? 0);
  }

  /** Returns the number of uses of each CSI volume on the node, by the key of the volume's row. */
  csiVolumesOn(slot: number): Map<string, number> {
    const counts = this.#beneath?.csiVolumesOn(slot) ?? new Map(this.nodes.volumeUses.csiOf(slot));
    for (const [key, change] of this.#volumeUses?.csiOf(slot) ?? []) addTo(counts, key, change);
    return counts;
  }

  #volumeUsers(slot: number, use: VolumeUse): number {
    const before = this.#beneath ? this.#beneath.#volumeUsers(slot, use) : this.nodes.volumeUses.get(slot, use);
    return before + (this.#volumeUses?.get(slot, use) ?? 0);
  }

  /** Whether a new allocation cannot get the port. The node must be registered. */
  isPortTaken(slot: number, port: HostPort): boolean {
    if (this.nodes.isPortReserved(slot, port) || this.#countBlocking("taken", slot, port) > 0) return true;
    const held = this.nodes.countBlockingPorts(slot, port);
    return held > 0 && held > this.#countBlocking("freed", slot, port);
  }

  #countBlocking(among: "taken" | "freed", slot: number, wanted: HostPort): number {
    let count = this.#beneath ? this.#beneath.#countBlocking(among, slot, wanted) : 0;
    const ports = (among === "taken" ? this.#taken : this.#freed).portsAt(slot, wanted.value);
    if (ports) for (const held of ports) if (this.#blocks(slot, held, wanted)) count++;
    return count;
  }

  /** Whether a placement that is not written yet needs an existing allocation to give up this port. */
  isPortClaimed(slot: number, held: HostPort): boolean {
    if (this.#taken.portsAt(slot, held.value)?.some((wanted) => this.#blocks(slot, held, wanted))) return true;
    return this.#beneath?.isPortClaimed(slot, held) ?? false;
  }

  #blocks(slot: number, held: HostPort, wanted: HostPort): boolean {
    return blocksPort(held, wanted, this.nodes.at(slot) !== undefined && this.nodes.addressesAt(slot).mapsAllAddresses);
  }

  isCoreTaken(slot: number, core: number): boolean {
    if (this.isClaimed(slot, core)) return true;
    return this.nodes.isCoreTaken(slot, core) && !this.#frees((claims) => claims.hasUnit(slot, core));
  }

  isDeviceTaken(slot: number, instance: string): boolean {
    if (this.isClaimed(slot, instance)) return true;
    const isHeld = this.nodes.heldDevicesAt(slot)?.has(instance) ?? false;
    return isHeld && !this.#frees((claims) => claims.hasUnit(slot, instance));
  }

  /** Whether a placement that is not written yet has claimed the core or the device instance. */
  isClaimed(slot: number, unit: Unit): boolean {
    return this.#taken.hasUnit(slot, unit) || (this.#beneath?.isClaimed(slot, unit) ?? false);
  }

  #frees(isIn: (claims: Claims) => boolean): boolean {
    return isIn(this.#freed) || (this.#beneath !== undefined && this.#beneath.#frees(isIn));
  }

  /** Returns the sum of these changes and those beneath them. */
  #total(slot: number): Readonly<NodeChange> {
    const own = this.#changes.size === 0 ? unchanged : (this.#changeOf(slot) ?? unchanged);
    return this.#beneath === undefined ? own : sumOf(own, this.#beneath.#total(slot));
  }

  #changeOf(slot: number): NodeChange | undefined {
    if (slot !== this.#latestSlot) this.#latest = this.#changes.get(slot);
    this.#latestSlot = slot;
    return this.#latest;
  }

  #add(slot: number, usage: Usage, sign: 1 | -1): NodeChange {
    const known = this.#changeOf(slot);
    const change = known ?? { cpuMhz: 0, memoryMib: 0, diskMib: 0 };
    if (!known) this.#changes.set(slot, change);
    this.#latest = change;
    change.cpuMhz += sign * usage.cpuMhz;
    change.memoryMib += sign * usage.memoryMib;
    change.diskMib += sign * usage.diskMib;
    if (usage.volumes) (this.#volumeUses ??= new VolumeCounts()).add(slot, usage.volumes, sign);
    return change;
  }
}

function sumOf(one: Readonly<NodeChange>, other: Readonly<NodeChange>): Readonly<NodeChange> {
  if (one === unchanged) return other;
  if (other === unchanged) return one;
  return {
    cpuMhz: one.cpuMhz + other.cpuMhz,
    memoryMib: one.memoryMib + other.memoryMib,
    diskMib: one.diskMib + other.diskMib,
  };
}

/** A set of ports, processor cores and device instances, across all nodes. */
class Claims {
  /** The claims on each port. The keys are numbers, because building strings would take most of the time. */
  #ports: Map<number, HostPort[]> | undefined;
  #units: Set<string> | undefined;

  add(slot: number, { ports, cores, devices }: Usage): void {
    for (const port of ports) {
      const known = this.portsAt(slot, port.value);
      if (known) known.push(port);
      else (this.#ports ??= new Map()).set(portKey(slot, port.value), [port]);
    }
    if (cores) for (const core of cores) (this.#units ??= new Set()).add(unitKey(slot, core));
    if (devices) for (const instance of devices) (this.#units ??= new Set()).add(unitKey(slot, instance));
  }

  delete(slot: number, { ports, cores, devices }: Usage): void {
    for (const { hostIp, value, use } of ports) {
      const known = this.portsAt(slot, value) ?? [];
      const at = known.findIndex((each) => each.hostIp === hostIp && each.use === use);
      if (at >= 0) known.splice(at, 1);
      if (known.length === 0) this.#ports?.delete(portKey(slot, value));
    }
    if (cores) for (const core of cores) this.#units?.delete(unitKey(slot, core));
    if (devices) for (const instance of devices) this.#units?.delete(unitKey(slot, instance));
  }

  portsAt(slot: number, value: number): HostPort[] | undefined {
    return this.#ports?.get(portKey(slot, value));
  }

  hasUnit(slot: number, unit: Unit): boolean {
    return this.#units?.has(unitKey(slot, unit)) ?? false;
  }
}

function portKey(slot: number, value: number): number {
  return slot * PORTS + value;
}

function unitKey(slot: number, unit: Unit): string {
  return `${slot} ${unit}`;
}
