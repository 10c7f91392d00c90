import type { TaskGroup } from "./group.ts";
import type { VolumeRequest } from "./volume.ts";

/** Says how an allocation uses a volume. An `exclusive` writer tolerates readers, but no other writer. */
export interface VolumeUse {
  /** The name of the host volume on its node, or the id of the CSI volume. */
  readonly name: string;
  readonly access: "read" | "write" | "exclusive";
  /** Set for a CSI volume. Its uses conflict across all nodes of the region. */
  readonly csi?: { readonly namespace: string; readonly accessMode: string };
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
export function rivalUses(use: VolumeUse): VolumeUse[] {
  const { name, access, csi } = use;
  if (csi)
    return csiAccessModes
      .flatMap((accessMode) =>
        (["read", "write"] as const).map((each) => ({ name, access: each, csi: { ...csi, accessMode } })),
      )
      .filter((other) => areRivalUses(use, other));
  if (access === "read") return [];
  const exclusive: VolumeUse = { name, access: "exclusive" };
  return access === "write" ? [exclusive] : [exclusive, { name, access: "write" }];
}

export function areRivalUses(one: VolumeUse, other: VolumeUse): boolean {
  if (one.name !== other.name || one.csi?.namespace !== other.csi?.namespace) return false;
  if (!one.csi || !other.csi) return rivalUses(one).some(({ access }) => access === other.access);
  return areRivalClaims(
    { accessMode: one.csi.accessMode, readOnly: one.access === "read" },
    { accessMode: other.csi.accessMode, readOnly: other.access === "read" },
  );
}

export const csiAccessModes: readonly string[] = [
  "single-node-reader-only",
  "single-node-writer",
  "multi-node-reader-only",
  "multi-node-single-writer",
  "multi-node-multi-writer",
];

export function csiVolumeRequests({ volumes }: TaskGroup): VolumeRequest[] {
  return Object.values(volumes ?? {}).filter(({ type }) => type === "csi");
}

export function csiUse(namespace: string, request: VolumeRequest, nameIndex: number): VolumeUse {
  const { name } = volumeUse(request, nameIndex);
  return { name, access: request.readOnly ? "read" : "write", csi: { namespace, accessMode: request.accessMode } };
}

type CsiAccess = Pick<VolumeRequest, "accessMode" | "readOnly">;

/** Whether several allocations may have this kind of access to a CSI volume at the same time. */
export function isShareable({ accessMode, readOnly }: CsiAccess): boolean {
  return accessMode.startsWith("multi-node-") && (readOnly || accessMode !== "multi-node-single-writer");
}

/** Whether two claims on the same CSI volume exclude each other. A volume is used in only one access mode at a time. */
export function areRivalClaims(one: CsiAccess, other: CsiAccess): boolean {
  return one.accessMode !== other.accessMode || (!isShareable(one) && !isShareable(other));
}
