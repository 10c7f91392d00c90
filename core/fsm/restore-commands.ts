import { bytes, type InferFields, int, struct, text } from "#core/schema";

const partFields = { uploadId: text(1), position: int(2), data: bytes(3) };
const uploadFields = { uploadId: text(1) };
export type Part = InferFields<typeof partFields>;
export type Upload = InferFields<typeof uploadFields>;

/** An operator's snapshot travels through the log in parts. One last entry then replaces the state on every server. */
export const restoreCommandTypes = {
  restorePart: { number: 260, payload: struct("RestorePart", partFields) },
  restoreFinish: { number: 261, payload: struct("RestoreFinish", uploadFields) },
  restoreCancel: { number: 262, payload: struct("RestoreCancel", uploadFields) },
  /**
   * Like `restoreFinish`, but it keeps what the replaced state knows about the world outside. Version 0.1.0 does not know
   * this type.
   */
  restoreFinishCarryingOver: { number: 450, payload: struct("RestoreFinishCarryingOver", uploadFields) },
} as const;
