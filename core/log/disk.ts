/**
 * The operations that the log needs from a disk, on named files in one folder. They are synchronous, because the log
 * runs in its own worker thread. Every failure throws, and the process then stops. Retrying is not safe: after a failed
 * sync, a successful one does not prove that the earlier pages reached the disk.
 */
export interface Disk {
  list(): readonly string[];
  /** Returns the size of the file in bytes, or undefined when it does not exist. */
  size(name: string): number | undefined;
  /** Returns fewer bytes than asked for at the end of the file. The bytes are valid only until the next call. */
  read(name: string, offset: number, length: number): Uint8Array;
  /** Creates the file if needed. The bytes are durable only after `sync`. */
  write(name: string, offset: number, bytes: Uint8Array): void;
  /** Makes the content and the length of the file durable. */
  sync(name: string): void;
  rename(from: string, to: string): void;
  remove(name: string): void;
  /** Makes the directory entries durable, so that creations, renames and removals survive a crash. */
  syncFolder(): void;
}

/** Reads one file. The parts of the log that only decode need nothing else from the disk. */
export type Read = (offset: number, length: number) => Uint8Array;

/** The owner of a log. Every segment contains it, and a server refuses the segments of another server. */
export interface LogIdentity {
  readonly clusterId: string;
  readonly serverId: string;
  /** The number of times that this server has started. */
  readonly incarnation: number;
}

const SEGMENT_NAME = /^(\d{12})\.wal$/;

export function segmentName(sequence: number): string {
  return `${String(sequence).padStart(12, "0")}.wal`;
}

/** Returns the sequence in a segment's file name, or undefined for other files. */
export function sequenceOf(name: string): number | undefined {
  const match = SEGMENT_NAME.exec(name);
  return match ? Number(match[1]) : undefined;
}

/**
 * The maximum number of spare files, which are kept to become future segments. One is prepared in advance, and the
 * others are released segments. Any further released segments are deleted.
 */
export const SPARES_MAX = 4;

/** Returns the file name of spare `number`, counted from 0. */
export function spareName(number: number): string {
  return number === 0 ? "spare.wal" : `spare-${number}.wal`;
}
export const SLOTS_NAME = "hard-state.slots";
