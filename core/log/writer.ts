import { assert, type Buggify, type ChecksumMemory, neverBuggify, plainMemory } from "#core/base";
import { lastIndexOf } from "#core/raft";
import { BATCH_HEADER_BYTES, encodedBytes, type LogBatch, MARKER_BYTES, RecordEncoder } from "./batch.ts";
import { ByteView } from "./bytes.ts";
import { type Disk, type LogIdentity, segmentName, SLOTS_NAME, spareName, SPARES_MAX } from "./disk.ts";
import type { StoredHardState } from "./hard-state.ts";
import { BATCH_BYTES_MAX } from "./record.ts";
import type { LiveSegment, Recovery } from "./recover.ts";
import { type Attested, checksumSeed, encodeSegmentHeader, SEGMENT_HEADER_BYTES } from "./segment.ts";
import { SLOT_BYTES, SlotEncoder } from "./slots.ts";

export interface LogWriterOptions {
  readonly identity: LogIdentity;
  /** The size to which segment files are preallocated. */
  readonly segmentBytes: number;
  /** Lets a simulation force rare decisions. This is absent in production. */
  readonly buggify?: Buggify;
  /** The maximum number of spare files to keep. `SPARES_MAX` is both the default and the upper limit. */
  readonly sparesMax?: number;
  /** Allocates the buffer in which writes are assembled. The default is a plain `Uint8Array`. */
  readonly memory?: (bytes: number) => ChecksumMemory;
}

/** The result of a sync: every batch up to `epoch` is durable. */
export interface Durable {
  readonly epoch: number;
  readonly index: number;
  readonly term: number;
}

/**
 * The size of the writes that fill a new file. Linux caches a file in pieces as large as the writes that created it, and
 * every later write and sync visits all blocks of the piece that it touches.
 */
const ZEROS_BYTES = 64 * 1024;
const FIRST_BUFFER_BYTES = 64 * 1024;
/**
 * The bytes that a write needs in addition to its records: the marker of the previous write, a batch header, and its
 * own marker.
 */
const FRAME_BYTES = MARKER_BYTES + BATCH_HEADER_BYTES + MARKER_BYTES;

function contentBytes(batches: readonly LogBatch[]): number {
  return batches.reduce((sum, batch) => sum + encodedBytes(batch), 0);
}

/**
 * Appends to the log. `write` appends batches in a single write, and `sync` makes them durable. A marker then records
 * that they are durable: it is written together with the next batch, or by `mark` if no batch follows soon. Any failure
 * of the disk throws, and the writer must not be used after that.
 */
export class LogWriter {
  readonly #disk: Disk;
  readonly #options: LogWriterOptions;
  readonly #buggify: Buggify;
  readonly #sparesMax: number;
  readonly #slots: SlotEncoder;
  #buffer: ByteView;
  #segments: LiveSegment[];
  #hardState: StoredHardState;
  #sequence: number;
  #name = "";
  #seed = 0;
  #offset = 0;
  #durable: Attested;
  #index: number;
  #term: number;
  #pendingEpoch: number | undefined = undefined;
  #isSlotDirty = false;
  #isMarkerDue = false;
  #isNoteDue = false;
  /** The number of spare files. The one with the highest number is used first. */
  #spares = 0;
  #nextSlot: number;

  /**
   * Continues the newest segment if it is intact and has the configured size. Otherwise it begins a new one after the
   * recovered part of the log, and a torn or damaged tail of the old segment stays where it is.
   */
  constructor(disk: Disk, options: LogWriterOptions, recovery: Recovery, nowMs: number) {
    this.#disk = disk;
    this.#options = options;
    this.#buggify = options.buggify ?? neverBuggify;
    this.#slots = new SlotEncoder(options.identity);
    this.#buffer = this.#bufferOf(FIRST_BUFFER_BYTES);
    this.#segments = [...recovery.segments];
    this.#hardState = recovery.hardState;
    this.#sequence = recovery.nextSequence - 1;
    this.#durable = recovery.end;
    this.#index = recovery.end.index;
    this.#term = recovery.end.term;
    this.#sparesMax = Math.min(options.sparesMax ?? SPARES_MAX, SPARES_MAX);
    while (this.#spares < SPARES_MAX && (disk.size(spareName(this.#spares)) ?? 0) >= options.segmentBytes)
      this.#spares++;
    this.#nextSlot = recovery.nextSlot;
    this.#settleTail(recovery);
    if (recovery.continuableBytes === options.segmentBytes) this.#continueSegment(recovery.end);
    else this.#beginSegment(nowMs);
  }

  /** Records the recovered end in a slot, so that a later loss of anything before it counts as damage. */
  #continueSegment({ sequence, offset }: Attested): void {
    // The previous process may have died before the name of this segment was on disk.
    this.#disk.syncFolder();
    this.#name = segmentName(sequence);
    this.#seed = checksumSeed(this.#options.identity, sequence);
    this.#offset = offset;
    this.#hardState = { ...this.#hardState, generation: this.#hardState.generation + 1 };
    this.#writeSlot();
  }

  /**
   * Writes the last recovered batch again and syncs it, because it may exist only in the page cache. The previous
   * process may have died before its sync, or that sync may have failed. A sync alone would not be enough, because the
   * operating system does not write pages again after a failed sync.
   */
  #settleTail({ end, lastBatchOffset }: Recovery): void {
    if (end.sequence === 0 || end.offset <= SEGMENT_HEADER_BYTES) return;
    const name = segmentName(end.sequence);
    const from = Math.max(0, lastBatchOffset - MARKER_BYTES);
    this.#disk.write(name, from, this.#disk.read(name, from, end.offset - from).slice());
    this.#disk.sync(name);
  }

  get hardState(): StoredHardState {
    return this.#hardState;
  }

  /** The place up to which everything is on disk. */
  get durable(): Attested {
    return this.#durable;
  }

  get segmentCount(): number {
    return this.#segments.length;
  }

  #bufferOf(bytes: number): ByteView {
    return new ByteView(this.#options.memory?.(bytes) ?? plainMemory(new Uint8Array(bytes)));
  }

  /** Writes all batches with a single write. A `sync` must follow before the next call. */
  write(batches: readonly LogBatch[], nowMs: number): void {
    assert(this.#pendingEpoch === undefined, "a sync follows every write");
    assert(batches.length > 0, "there is something to write");
    const content = contentBytes(batches);
    assert(content <= BATCH_BYTES_MAX, "a write is not larger than recovery accepts");
    const isFull = !this.#hasRoomFor(content) || this.#buggify("log/segment/early");
    if (isFull && this.#offset > SEGMENT_HEADER_BYTES) this.#beginSegment(nowMs);
    const total = this.#encode(batches, content, nowMs);
    this.#disk.write(this.#name, this.#offset, this.#buffer.bytes.subarray(0, total));
    this.#offset += total;
    this.#pendingEpoch = (batches.at(-1) as LogBatch).epoch;
  }

  /** Returns the free disk space in bytes that writing these batches needs, or 0 if they fit into existing files. */
  bytesNeeded(batches: readonly LogBatch[]): number {
    const { segmentBytes } = this.#options;
    const content = contentBytes(batches);
    if (batches.length > 0 && this.#hasRoomFor(content)) return 0;
    const beyond = Math.max(0, SEGMENT_HEADER_BYTES + FRAME_BYTES + content - segmentBytes);
    return beyond + (this.#spares > 0 ? 0 : segmentBytes);
  }

  #hasRoomFor(content: number): boolean {
    return this.#offset + FRAME_BYTES + content <= this.#options.segmentBytes;
  }

  sync(): Durable {
    assert(this.#pendingEpoch !== undefined, "a write comes before its sync");
    this.#disk.sync(this.#name);
    if (this.#isSlotDirty) this.#writeSlot();
    const epoch = this.#pendingEpoch;
    this.#pendingEpoch = undefined;
    this.#durable = { sequence: this.#sequence, offset: this.#offset, index: this.#index, term: this.#term };
    this.#isMarkerDue = true;
    this.#isNoteDue = true;
    return { epoch, index: this.#index, term: this.#term };
  }

  /**
   * Releases the segments that contain only entries before `before`, because a durable snapshot contains these entries.
   * Their files are recycled or removed.
   */
  release(before: number): void {
    while (this.#segments.length > 1 && (this.#segments[0] as LiveSegment).lastIndex < before) {
      const { sequence } = this.#segments.shift() as LiveSegment;
      // A file cannot be reused if the configured segment size has grown since it was written.
      const isShort = (this.#disk.size(segmentName(sequence)) ?? 0) < this.#options.segmentBytes;
      if (isShort || this.#spares >= this.#sparesMax) this.#disk.remove(segmentName(sequence));
      else this.#disk.rename(segmentName(sequence), spareName(this.#spares++));
    }
    this.#disk.syncFolder();
  }

  /**
   * Prepares the file of the next segment, so that writing to it later neither allocates space nor changes its length.
   */
  prepare(): void {
    if (this.#spares > 0) return;
    const name = spareName(0);
    const zeros = new Uint8Array(Math.min(ZEROS_BYTES, this.#options.segmentBytes));
    for (let offset = 0; offset < this.#options.segmentBytes; offset += zeros.length)
      this.#disk.write(name, offset, zeros);
    this.#disk.sync(name);
    this.#disk.syncFolder();
    this.#spares = 1;
  }

  /**
   * Encodes the marker of the previous batch, if it has not been written yet, and the new batch. Returns the size of
   * both.
   */
  #encode(batches: readonly LogBatch[], content: number, nowMs: number): number {
    const headerAt = this.#isMarkerDue ? MARKER_BYTES : 0;
    const total = headerAt + BATCH_HEADER_BYTES + content;
    // The second half of the buffer holds the packed entries while they are turned into records.
    if (this.#buffer.bytes.length < total * 2) this.#buffer = this.#bufferOf(total * 3);
    if (this.#isMarkerDue) new RecordEncoder(this.#buffer, 0, this.#seed).marker(this.#durable);
    this.#isMarkerDue = false;
    const encoder = new RecordEncoder(this.#buffer, headerAt + BATCH_HEADER_BYTES, this.#seed);
    for (const batch of batches) this.#encodeBatch(encoder, batch);
    assert(encoder.offset === total, "a batch has the size that was computed");
    const { count } = encoder;
    encoder.offset = headerAt;
    encoder.batchHeader(this.#durable, content, count, nowMs);
    return total;
  }

  #encodeBatch(encoder: RecordEncoder, batch: LogBatch): void {
    if (batch.hardState !== undefined) {
      this.#hardState = { ...batch.hardState, generation: this.#hardState.generation + 1 };
      this.#isSlotDirty = true;
    }
    if (batch.reset !== undefined) this.#moveTo(batch.reset.index, batch.reset.term);
    if (batch.truncateAfter !== undefined) this.#moveTo(batch.truncateAfter, 0);
    for (const run of batch.runs) {
      assert(run.firstIndex === this.#index + 1, () => `entry ${run.firstIndex} does not follow ${this.#index}`);
      this.#moveTo(lastIndexOf(run), run.term);
    }
    encoder.batch(batch, batch.hardState === undefined ? undefined : this.#hardState);
  }

  #moveTo(index: number, term: number): void {
    this.#index = index;
    this.#term = term;
  }

  /** Writes the marker of the last batch now. Without this call, it is written together with the next batch. */
  mark(): void {
    if (!this.#isMarkerDue) return;
    this.#isMarkerDue = false;
    const encoder = new RecordEncoder(this.#buffer, 0, this.#seed);
    encoder.marker(this.#durable);
    this.#disk.write(this.#name, this.#offset, this.#buffer.bytes.subarray(0, MARKER_BYTES));
    this.#offset += MARKER_BYTES;
  }

  /**
   * Records the durable end of the log in a slot, so that recovery notices if the end of the segment goes missing. The
   * slot is not synced. That is safe because the other slot was synced, and it survives a torn write.
   */
  note(): void {
    if (!this.#isNoteDue) return;
    this.#isNoteDue = false;
    this.#disk.write(SLOTS_NAME, this.#nextSlot * SLOT_BYTES, this.#encodeSlot());
  }

  /**
   * Begins a new segment. Recovery relies on this order: the header is on disk first, then the file gets its name, then
   * the slot names the segment, and only then records follow.
   */
  #beginSegment(nowMs: number): void {
    this.prepare();
    this.mark();
    if (this.#name !== "") this.#closeSegment();
    const { identity, segmentBytes } = this.#options;
    this.#hardState = { ...this.#hardState, generation: this.#hardState.generation + 1 };
    const sequence = this.#sequence + 1;
    const spare = spareName(this.#spares - 1);
    const header = {
      identity,
      sequence,
      previous: this.#durable,
      hardState: this.#hardState,
      createdAtMs: nowMs,
      fileBytes: segmentBytes,
    };
    this.#disk.write(spare, 0, encodeSegmentHeader(header));
    // An earlier process may have died before the length of this file was on disk. Writing the last byte makes the sync
    // cover the length.
    this.#disk.write(spare, segmentBytes - 1, new Uint8Array(1));
    this.#disk.sync(spare);
    this.#name = segmentName(sequence);
    this.#disk.rename(spare, this.#name);
    this.#disk.syncFolder();
    this.#spares--;
    this.#sequence = sequence;
    this.#seed = checksumSeed(identity, sequence);
    this.#offset = SEGMENT_HEADER_BYTES;
    this.#segments.push({ sequence, lastIndex: this.#index });
    this.#writeSlot();
  }

  /**
   * Closes the current segment. Its last marker needs no sync of its own, because the header of the next segment states
   * the same place and is synced.
   */
  #closeSegment(): void {
    this.#segments.pop();
    this.#segments.push({ sequence: this.#sequence, lastIndex: this.#index });
  }

  #writeSlot(): void {
    const isNew = this.#disk.size(SLOTS_NAME) === undefined;
    if (isNew) this.#disk.write(SLOTS_NAME, 0, new Uint8Array(2 * SLOT_BYTES));
    this.#disk.write(SLOTS_NAME, this.#nextSlot * SLOT_BYTES, this.#encodeSlot());
    this.#disk.sync(SLOTS_NAME);
    if (isNew) this.#disk.syncFolder();
    this.#nextSlot = 1 - this.#nextSlot;
    this.#isSlotDirty = false;
  }

  #encodeSlot(): Uint8Array {
    const slot = { hardState: this.#hardState, durable: this.#durable, activeSequence: this.#sequence };
    return this.#slots.encode(slot);
  }
}
