import { type DraftFields, type InferFields, list, type Struct, struct, text } from "#core/schema";

/** A replacement waits at most this long for the data of its predecessor. */
export const DISK_TRANSFER_MS = 3_600_000;
/** A node asks about at most this many ended allocations at once. */
export const HELD_DISKS_MAX = 1_000;

const diskRequestFields = {
  nodeId: text(1),
  secretId: text(2),
  /**
   * The new allocation whose inherited data is requested. The server finds the predecessor; the caller cannot name it.
   */
  replacementId: text(3),
  /**
   * Asks which of these ended allocations may be removed. The answer has one frame for each removable allocation, with
   * its id in `file`.
   */
  heldIds: list(4, text),
};
/** A node's request to a server about ephemeral disks. */
export interface DiskRequest extends InferFields<typeof diskRequestFields> {}
export const DiskRequest: Struct<DiskRequest, DraftFields<typeof diskRequestFields>> = struct(
  "RpcDiskRequest",
  diskRequestFields,
);

export type DiskQuery = Pick<DiskRequest, "replacementId" | "heldIds">;

const sendDiskFields = { allocId: text(1), tasks: list(2, text) };
/** Asks a node for the shared data of an ended allocation, and for the local data of these tasks. */
export interface SendDisk extends InferFields<typeof sendDiskFields> {}
export const SendDisk: Struct<SendDisk, DraftFields<typeof sendDiskFields>> = struct("RpcSendDisk", sendDiskFields);
