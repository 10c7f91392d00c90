import type { MessageInitShape } from "@bufbuild/protobuf";
import type { CsiClaim, CSIVolume } from "#core/model";
import { VolumeCapability_AccessMode_Mode as Mode, type VolumeCapabilitySchema } from "#csi/csi";

const modes: ReadonlyMap<string, Mode> = new Map([
  ["single-node-reader-only", Mode.SINGLE_NODE_READER_ONLY],
  ["single-node-writer", Mode.SINGLE_NODE_WRITER],
  ["multi-node-reader-only", Mode.MULTI_NODE_READER_ONLY],
  ["multi-node-single-writer", Mode.MULTI_NODE_SINGLE_WRITER],
  ["multi-node-multi-writer", Mode.MULTI_NODE_MULTI_WRITER],
]);

export function capabilityOf(
  { mountOptions }: CSIVolume,
  { accessMode, attachmentMode }: Pick<CsiClaim, "accessMode" | "attachmentMode">,
): MessageInitShape<typeof VolumeCapabilitySchema> {
  const mount = { fsType: mountOptions?.fsType ?? "", mountFlags: [...(mountOptions?.mountFlags ?? [])] };
  return {
    accessMode: { mode: modes.get(accessMode) ?? Mode.UNKNOWN },
    accessType: attachmentMode === "block-device" ? { case: "block", value: {} } : { case: "mount", value: mount },
  };
}

/** Returns the fields that most requests about a volume have. */
export function identityOf({ externalId, secrets }: CSIVolume): { volumeId: string; secrets: Record<string, string> } {
  return { volumeId: externalId, secrets: { ...secrets } };
}

/** Converts a size. A value that does not fit into a number of the log counts as unknown. */
export function sizeOf(bytes: bigint): number {
  return Number.isSafeInteger(Number(bytes)) ? Number(bytes) : 0;
}
