import { rivalUses, type VolumeUse } from "#core/model";
import type { NodeTable } from "./node-table.ts";
import type { HostPort } from "./port-set.ts";
import type { Usage } from "./usage.ts";
import { VolumeCounts } from "./volume-counts.ts";

/** The changes to the sums of one node, and the ports and processor cores that are taken or freed. */
interface NodeChange {
  cpuMhz: number;
  memoryMib: number;
  diskMib: number;
  /** The keys of ports and cores. Most plans have none. */
  taken: Set<string> | undefined;
  freed: Set<string> | undefined;
}

export type Dimension = "cpu" | "memory" | "disk" | "single-writer host volume";

/**
 * The changes that a plan, or all plans that are being written to the log, would make to the resources of nodes. They
 * are added to the sums in the store when somebody reads them. In this way, a plan costs only as much as the nodes that
 * it touches, and nobody has to copy the table.
 */
export class UsageChanges {
  readonly #nodes: NodeTable;
  readonly #beneath: UsageChanges | undefined;
  readonly #changes = new Map<number, NodeChange>();
  #volumeUses: VolumeCounts | undefined;

  /** `beneath` contains other changes that must be counted too. */
  constructor(nodes: NodeTable, beneath?: UsageChanges) {
    this.#nodes = nodes;
    this.#beneath = beneath;
  }

  take(slot: number, usage: Usage): void {
    const change = this.#add(slot, usage, 1);
    for (const key of keysOf(usage)) (change.taken ??= new Set()).add(key);
  }

  /** Undoes an earlier `take`. */
  untake(slot: number, usage: Usage): void {
    const change = this.#add(slot, usage, -1);
    for (const key of keysOf(usage)) change.taken?.delete(key);
    const isEmpty = change.cpuMhz === 0 && change.memoryMib === 0 && change.diskMib === 0;
    if (isEmpty && !change.taken?.size && !change.freed?.size) this.#changes.delete(slot);
  }

  /** Frees the resources of an allocation that the plan stops. Placements in the same plan may use them. */
  free(slot: number, usage: Usage): void {
    const change = this.#add(slot, usage, -1);
    for (const key of keysOf(usage)) (change.freed ??= new Set()).add(key);
  }

  usedCpuMhz(slot: number): number {
    return this.#nodes.columns.usedCpuMhz.get(slot) + this.#total(slot, "cpuMhz");
  }

  usedMemoryMib(slot: number): number {
    return this.#nodes.columns.usedMemoryMib.get(slot) + this.#total(slot, "memoryMib");
  }

  /** Returns the first resource of which the node has too little for `usage`. Ports are not checked. */
  lacks(slot: number, usage: Usage): Dimension | undefined {
    const { columns } = this.#nodes;
    if (this.busyVolume(slot, usage)) return "single-writer host volume";
    if (this.usedCpuMhz(slot) + usage.cpuMhz > columns.cpuMhz.get(slot)) return "cpu";
    if (this.usedMemoryMib(slot) + usage.memoryMib > columns.memoryMib.get(slot)) return "memory";
    const usedDiskMib = columns.usedDiskMib.get(slot) + this.#total(slot, "diskMib");
    return usedDiskMib + usage.diskMib > columns.diskMib.get(slot) ? "disk" : undefined;
  }

  /** Returns what the node lacks of each resource for `usage`. The value is 0 or negative if it has enough. */
  shortage(slot: number, usage: Usage): Omit<Usage, "ports"> {
    const { columns } = this.#nodes;
    return {
      cpuMhz: this.usedCpuMhz(slot) + usage.cpuMhz - columns.cpuMhz.get(slot),
      memoryMib: this.usedMemoryMib(slot) + usage.memoryMib - columns.memoryMib.get(slot),
      diskMib: columns.usedDiskMib.get(slot) + this.#total(slot, "diskMib") + usage.diskMib - columns.diskMib.get(slot),
    };
  }

  /** Returns a volume that `usage` cannot have now, because it or another allocation must be the only writer. */
  busyVolume(slot: number, { volumes }: Usage): VolumeUse | undefined {
    return volumes?.find((use) => rivalUses(use).some((rival) => this.#volumeUsers(slot, rival) > 0));
  }

  #volumeUsers(slot: number, use: VolumeUse): number {
    const before = this.#beneath ? this.#beneath.#volumeUsers(slot, use) : this.#nodes.volumeUses.get(slot, use);
    return before + (this.#volumeUses?.get(slot, use) ?? 0);
  }

  isPortTaken(slot: number, port: HostPort): boolean {
    const key = portKey(port);
    if (this.#lists("taken", slot, key)) return true;
    return this.#nodes.portsAt(slot).has(port) && !this.#lists("freed", slot, key);
  }

  isCoreTaken(slot: number, core: number): boolean {
    const key = coreKey(core);
    if (this.#lists("taken", slot, key)) return true;
    return this.#nodes.isCoreTaken(slot, core) && !this.#lists("freed", slot, key);
  }

  /** Says whether these changes, or those beneath them, take or free a port or core of the node. */
  #lists(kind: "taken" | "freed", slot: number, key: string): boolean {
    if (this.#changes.get(slot)?.[kind]?.has(key)) return true;
    return this.#beneath !== undefined && this.#beneath.#lists(kind, slot, key);
  }

  #total(slot: number, key: "cpuMhz" | "memoryMib" | "diskMib"): number {
    const own = this.#changes.get(slot)?.[key] ?? 0;
    return this.#beneath === undefined ? own : own + this.#beneath.#total(slot, key);
  }

  #add(slot: number, usage: Usage, sign: 1 | -1): NodeChange {
    const known = this.#changes.get(slot);
    const change = known ?? { cpuMhz: 0, memoryMib: 0, diskMib: 0, taken: undefined, freed: undefined };
    if (!known) this.#changes.set(slot, change);
    change.cpuMhz += sign * usage.cpuMhz;
    change.memoryMib += sign * usage.memoryMib;
    change.diskMib += sign * usage.diskMib;
    if (usage.volumes) (this.#volumeUses ??= new VolumeCounts()).add(slot, usage.volumes, sign);
    return change;
  }
}

const none: readonly string[] = [];

function keysOf({ ports, cores }: Usage): readonly string[] {
  if (ports.length === 0 && cores === undefined) return none;
  return [...ports.map(portKey), ...(cores ?? []).map(coreKey)];
}

function coreKey(core: number): string {
  return `core ${core}`;
}

function portKey({ hostIp, value }: HostPort): string {
  return `${hostIp}:${value}`;
}
