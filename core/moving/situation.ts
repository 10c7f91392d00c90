import type { HostVolume, Job, NodeListStub, VolumeRequest } from "#core/model";
import { type Inventory, type Item, itemKey, itemsOfKind } from "./inventory.ts";
import type { MoveOptions } from "./step.ts";

type VolumeItem = Item<"host-volume" | "csi-volume">;

/** Holds the inputs of a plan, with indexes that keep its cost proportional to the number of objects. */
export class Situation {
  readonly source: Inventory;
  readonly target: Inventory;
  readonly options: MoveOptions;
  /** The reasons for which the servers of the target refuse jobs, by key. */
  readonly refusals: ReadonlyMap<string, string>;
  /** The drivers that the nodes of the target have. */
  readonly drivers: ReadonlySet<string>;
  readonly #sourceVolumes = new Map<string, VolumeItem[]>();
  readonly #targetHostVolumes: ReadonlySet<string>;
  readonly #twins: ReadonlyMap<string, NodeListStub | undefined>;

  constructor(source: Inventory, target: Inventory, options: MoveOptions, refusals: ReadonlyMap<string, string>) {
    this.source = source;
    this.target = target;
    this.options = options;
    this.refusals = refusals;
    const nodes = target.nodes.filter(({ status }) => status === "ready");
    const byName = new Map(nodes.map((node) => [node.name, node]));
    this.#twins = new Map(source.nodes.map(({ id, name }) => [id, byName.get(name)]));
    this.drivers = new Set(nodes.flatMap(({ drivers }) => Object.keys(drivers ?? {})));
    this.#targetHostVolumes = new Set(
      nodes.flatMap(({ hostVolumes }) => Object.keys(hostVolumes ?? {})).map(withoutIndex),
    );
    for (const item of [...itemsOfKind(source, "host-volume"), ...itemsOfKind(source, "csi-volume")]) {
      const name = item.kind === "csi-volume" ? item.value.id : item.value.name;
      const key = itemKey(item.kind, item.value.namespace, withoutIndex(name));
      if (!this.#sourceVolumes.get(key)?.push(item)) this.#sourceVolumes.set(key, [item]);
    }
  }

  /** Returns the node of the target that has the same name as the volume's node, and so should be the same machine. */
  twinOf({ nodeId }: HostVolume): NodeListStub | undefined {
    return this.#twins.get(nodeId);
  }

  targetHasHostVolume(name: string): boolean {
    return this.#targetHostVolumes.has(withoutIndex(name));
  }

  /** Returns the volumes of the source that a request refers to. */
  volumesFor({ namespace }: Job, { type, source }: VolumeRequest): readonly VolumeItem[] {
    return this.#sourceVolumes.get(itemKey(type === "csi" ? "csi-volume" : "host-volume", namespace, source)) ?? [];
  }
}

/** Removes the index from the name of a volume that a job requests with `per_alloc`. */
function withoutIndex(name: string): string {
  return name.replace(/\[\d+\]$/, "");
}
