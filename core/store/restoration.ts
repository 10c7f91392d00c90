/** The part of the state that belongs to `operator snapshot restore`. */
export interface Restoration {
  /** The index of the latest restore, or 0 if there was none. */
  readonly index: number;
  /**
   * The offset that is added to an index of Raft's log to get an index of the state. It grows when a restored snapshot
   * is ahead of the log, because new rows must have higher indexes than the restored ones.
   */
  readonly indexOffset: number;
  /** The id of the restore in progress, or an empty string. */
  readonly uploadId: string;
  /** The parts of its snapshot that have arrived. */
  readonly parts: readonly Uint8Array[];
}

export const noRestoration: Restoration = { index: 0, indexOffset: 0, uploadId: "", parts: [] };
