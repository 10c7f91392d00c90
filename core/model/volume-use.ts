import type { TaskGroup } from "./group.ts";
import type { VolumeRequest } from "./volume.ts";

/** Says how an allocation uses a host volume. An `exclusive` writer tolerates readers, but no other writer. */
export interface VolumeUse {
  /** The name of the volume on its node. */
  readonly name: string;
  readonly access: "read" | "write" | "exclusive";
}

export const hostAccessModes: readonly string[] = [
  "single-node-reader-only",
  "single-node-writer",
  "single-node-single-writer",
  "single-node-multi-writer",
];

export function hostVolumeRequests({ volumes }: TaskGroup): VolumeRequest[] {
  return Object.values(volumes ?? {}).filter(({ type }) => type === "host");
}

/** Returns how instance number `nameIndex` uses a volume. With `per_alloc`, each instance has a volume of its own. */
export function volumeUse({ source, perAlloc, readOnly, accessMode }: VolumeRequest, nameIndex: number): VolumeUse {
  const name = perAlloc ? `${source}[${nameIndex}]` : source;
  if (readOnly) return { name, access: "read" };
  return { name, access: accessMode === "single-node-single-writer" ? "exclusive" : "write" };
}

/** Returns the uses of the same volume that conflict with this one. */
export function rivalUses({ name, access }: VolumeUse): VolumeUse[] {
  if (access === "read") return [];
  const exclusive: VolumeUse = { name, access: "exclusive" };
  return access === "write" ? [exclusive] : [exclusive, { name, access: "write" }];
}

export function areRivalUses(one: VolumeUse, other: VolumeUse): boolean {
  return one.name === other.name && rivalUses(one).some(({ access }) => access === other.access);
}
