import { crc32c, utf8Encode } from "#core/base";
import type {
  AclPolicy,
  AclRole,
  CSIVolume,
  HostVolume,
  Job,
  Namespace,
  NodeListStub,
  NodePool,
  Variable,
} from "#core/model";

export interface ItemValues {
  readonly pool: NodePool;
  readonly namespace: Namespace;
  readonly policy: AclPolicy;
  readonly role: AclRole;
  readonly variable: Variable;
  readonly "host-volume": HostVolume;
  readonly "csi-volume": CSIVolume;
  readonly job: Job;
}

export type ItemKind = keyof ItemValues;

/** An object that can move. Its key is the same in both regions. */
export type Item<K extends ItemKind = ItemKind> = {
  [Kind in K]: { readonly kind: Kind; readonly key: string; readonly value: ItemValues[Kind] };
}[K];

/** Holds what has been read from one region. */
export interface Inventory {
  /** The name is empty if the token may not read it. */
  readonly region: string;
  readonly isDrover: boolean;
  /** Says whether the token sees everything, or whether the region has no access control at all. */
  readonly access: "management" | "partial" | "disabled";
  /** The keys of all objects that the region lists, including those that were not read. */
  readonly keys: ReadonlySet<string>;
  readonly items: ReadonlyMap<string, Item>;
  /** The keys of the objects that the token may list but not read. */
  readonly unreadable: ReadonlySet<string>;
  /** Describes the lists that the token may not read. */
  readonly deniedLists: readonly string[];
  /** The fields of each job that this version does not know. */
  readonly dropped: ReadonlyMap<string, readonly string[]>;
  /** The number of jobs that periodic and parameterized jobs have launched. They are not read. */
  readonly childCount: number;
  readonly nodes: readonly NodeListStub[];
  readonly csiPlugins: ReadonlySet<string>;
}

/** Returns the name by which plans and options refer to an object, such as `job:default/web`. */
export function itemKey(kind: ItemKind, ...names: readonly string[]): string {
  return `${kind}:${names.join("/")}`;
}

export const HANDOVER_FOLDER = "drover-import/";

/**
 * Returns the path of the variable that exists in the target while a job is stopped in both regions. Without it, the
 * next run could not tell an interrupted handover from a job that somebody has stopped. It contains a checksum, because
 * a path allows fewer characters than the id of a job.
 */
export function handoverPath({ id }: Pick<Job, "id">): string {
  return HANDOVER_FOLDER + crc32c(utf8Encode(id)).toString(16);
}

/** Returns the keys of the variables that record a handover of a job which the source no longer has. */
export function abandonedHandovers(source: Inventory, target: Inventory): string[] {
  const marker = new RegExp(`^variable:[^/]*/${HANDOVER_FOLDER}`);
  const abandoned = new Set([...target.keys].filter((key) => marker.test(key)));
  for (const key of source.keys) {
    const [, namespace = "", id = ""] = /^job:([^/]*)\/(.*)$/s.exec(key) ?? [];
    abandoned.delete(itemKey("variable", namespace, handoverPath({ id })));
  }
  return [...abandoned];
}

export function itemsOfKind<K extends ItemKind>({ items }: Inventory, kind: K): Item<K>[] {
  return [...items.values()].filter((item) => item.kind === kind) as Item<K>[];
}
