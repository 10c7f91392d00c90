import { type Disk, type LogBatch, type LogWriter, spareName } from "#core/log";

/** A quarter of a segment's size is kept free on the disk for snapshots, the client's state and the next start. */
const RESERVE_PARTS = 4;

/**
 * Makes sure that the disk has room for the next segment before the current one is full. Writes go only to files that
 * already have their full length. A full disk therefore never makes a write fail; it can only delay one.
 */
export class Room {
  readonly #disk: Disk;
  readonly #freeBytes: () => number;
  readonly #writer: LogWriter;
  readonly #reserveBytes: number;
  readonly #report: (isLow: boolean) => void;
  #isLow = false;

  constructor(
    disk: Disk,
    freeBytes: () => number,
    writer: LogWriter,
    segmentBytes: number,
    report: (isLow: boolean) => void,
  ) {
    this.#disk = disk;
    this.#freeBytes = freeBytes;
    this.#writer = writer;
    this.#reserveBytes = segmentBytes / RESERVE_PARTS;
    this.#report = report;
  }

  get isLow(): boolean {
    return this.#isLow;
  }

  /** Prepares the file of the next segment. While this fails, the disk counts as full. */
  prepare(): void {
    this.#note(!this.#hasPrepared());
  }

  /** Whether these batches can be written now. */
  admits(batches: readonly LogBatch[]): boolean {
    const needed = this.#writer.bytesNeeded(batches);
    if (needed === 0) return true;
    const hasRoom = this.#freeBytes() >= needed + this.#reserveBytes && this.#hasPrepared();
    this.#note(!hasRoom);
    return hasRoom;
  }

  #hasPrepared(): boolean {
    const needed = this.#writer.bytesNeeded([]);
    if (needed === 0) return true;
    if (this.#freeBytes() < needed + this.#reserveBytes) return false;
    try {
      this.#writer.prepare();
      return true;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      // Remove the partly written file, which would use up the last free space on the disk.
      this.#disk.remove(spareName(0));
      return false;
    }
  }

  #note(isLow: boolean): void {
    if (isLow !== this.#isLow) this.#report(isLow);
    this.#isLow = isLow;
  }
}

/** Whether an error means that there is no space. A quota can be used up while the disk itself has room. */
export function isOutOfSpace(error: unknown): boolean {
  const code = (error as { readonly code?: unknown } | undefined)?.code;
  return code === "ENOSPC" || code === "EDQUOT";
}
