import { ok, type Result } from "#core/base";
import type { RaftEntryKind } from "#core/raft";
import { chainOf, describePlace, readSegmentHeaders, type SegmentFiles } from "./chain.ts";
import { type Disk, type LogIdentity, type Read, segmentName, SLOTS_NAME } from "./disk.ts";
import { initialHardState, MUST_REACH_NEVER, newerHardState, type StoredHardState } from "./hard-state.ts";
import { RECORD_HEADER_BYTES } from "./record.ts";
import { findEntries, type RecordVisitor, scanSegment, searchEvidence } from "./scan.ts";
import { type Attested, checksumSeed, SEGMENT_HEADER_BYTES, type SegmentHeader } from "./segment.ts";
import { readSlots, type Slot } from "./slots.ts";

/** Receives the content of the log in order, while the log is read. Data is valid only during the call. */
export interface LogVisitor {
  /** Restarts the log after the entry with this index. The visitor must discard all entries that it has received. */
  begin(index: number, term: number): void;
  entry(index: number, term: number, kind: RaftEntryKind, data: Uint8Array): void;
  truncateAfter(index: number): void;
}

export interface RecoveryFinding {
  /**
   * - `torn`: a write that was never confirmed was incomplete and is cut off.
   * - `damage`: something that was on disk cannot be read.
   * - `covered`: as `damage`, but a snapshot contains everything that was there.
   */
  readonly type: "torn" | "damage" | "covered";
  readonly sequence: number;
  readonly offset: number;
  readonly message: string;
}

/** A segment that is part of the log, and the index of the last entry up to its end. */
export interface LiveSegment {
  readonly sequence: number;
  readonly lastIndex: number;
}

export interface Recovery {
  readonly hardState: StoredHardState;
  /** The place where the log ends. Its sequence is 0 if there is no log yet. */
  readonly end: Attested;
  readonly baseIndex: number;
  /** The highest index that is mentioned anywhere on the disk. */
  readonly attestedIndex: number;
  readonly segments: readonly LiveSegment[];
  /** Files that are no longer part of the log. They are kept so that people can examine them. */
  readonly voidSequences: readonly number[];
  readonly nextSequence: number;
  readonly findings: readonly RecoveryFinding[];
  /** The offset of the last batch. The writer syncs it, since the previous process may have died before doing so. */
  readonly lastBatchOffset: number;
  /**
   * The length with which the newest segment was created, if the log may continue in it. That requires that the file is
   * complete and intact, and that no record follows `end`.
   */
  readonly continuableBytes: number | undefined;
  /** The hard state slot (0 or 1) to write next. It is never the slot with the newest state. */
  readonly nextSlot: number;
}

/**
 * Reads the whole log and decides where it ends. `snapshotIndex` is the last entry in a durable snapshot; the log may
 * begin after it. This function writes nothing: the next writer records where the log ended.
 */
export function recoverLog(
  disk: Disk,
  identity: Omit<LogIdentity, "incarnation"> | undefined,
  snapshotIndex: number,
  visitor: LogVisitor,
): Result<Recovery> {
  const files = readSegmentHeaders(disk, identity);
  if (!files.ok) return files;
  const owner = identity ?? files.value.readable.at(-1)?.identity;
  const slots = owner === undefined ? [] : readSlots(disk, { ...owner, incarnation: 0 });
  return ok(new LogRecovery(disk, files.value, slots, snapshotIndex, visitor).run());
}

/** A segment file that is being read. */
interface Segment {
  readonly header: SegmentHeader;
  readonly sequence: number;
  readonly read: Read;
  readonly seed: number;
  readonly size: number;
  /** The offset at which this segment ended according to the next one. Without a next segment, the end of the file. */
  readonly limit: number;
  readonly next: SegmentHeader | undefined;
}

/**
 * Reads the chain of segments once, oldest first. After damage it stops passing entries on, but keeps scanning to learn
 * how much was lost and whether a snapshot covers the loss.
 */
class LogRecovery {
  readonly #disk: Disk;
  readonly #files: SegmentFiles;
  readonly #slots: readonly Slot[];
  readonly #nextSlot: number;
  #lastBatchOffset = SEGMENT_HEADER_BYTES;
  readonly #snapshotIndex: number;
  readonly #visitor: LogVisitor;
  readonly #findings: RecoveryFinding[] = [];
  readonly #segments: LiveSegment[] = [];
  #hardState = initialHardState;
  #baseIndex = 0;
  #lastIndex = 0;
  #lastTerm = 0;
  /** The highest index that anything on the disk proves to have existed. */
  #highestSeen = 0;
  /** True when entries beyond `#highestSeen` may have been on the disk too. */
  #isExtentUnknown = false;
  #end: Attested = { sequence: 0, offset: 0, index: 0, term: 0 };
  #isDamaged = false;

  constructor(
    disk: Disk,
    files: SegmentFiles,
    slots: readonly (Slot | undefined)[],
    snapshotIndex: number,
    visitor: LogVisitor,
  ) {
    this.#disk = disk;
    this.#files = files;
    this.#slots = slots.filter((slot) => slot !== undefined);
    this.#nextSlot = nextSlotOf(slots[0], slots[1]);
    this.#snapshotIndex = snapshotIndex;
    this.#visitor = visitor;
  }

  run(): Recovery {
    for (const slot of this.#slots) this.#noteHardState(slot.hardState);
    for (const header of this.#files.readable) this.#noteHardState(header.hardState);
    const chain = chainOf(this.#files);
    this.#checkBeginning(chain);
    chain.forEach((header, position) => this.#readSegment(header, chain[position + 1]));
    this.#checkHead(chain.at(-1));
    this.#checkSlots();
    return this.#conclude(chain);
  }

  #noteHardState(state: StoredHardState | undefined): void {
    this.#hardState = newerHardState(this.#hardState, state);
  }

  /**
   * Adopts a hard state from the discarded tail of a segment, but does not let `mustReach` decrease. That state may
   * have lowered `mustReach` because new entries had replaced lost ones, and those new entries are discarded too.
   */
  #noteCutHardState(state: StoredHardState): void {
    this.#noteHardState({ ...state, mustReach: Math.max(state.mustReach, this.#hardState.mustReach) });
  }

  #damage(sequence: number, offset: number, message: string): void {
    this.#isDamaged = true;
    this.#findings.push({ type: "damage", sequence, offset, message });
  }

  #begin(index: number, term: number): void {
    this.#baseIndex = index;
    this.#lastIndex = index;
    this.#lastTerm = term;
    this.#visitor.begin(index, term);
  }

  #checkBeginning(chain: readonly SegmentHeader[]): void {
    const first = chain[0];
    const base = first?.previous ?? this.#end;
    if (base.index <= this.#snapshotIndex) {
      this.#begin(base.index, base.term);
      return;
    }
    const message = `${segmentName(base.sequence)} is missing or unreadable, and no snapshot holds its entries`;
    this.#damage(base.sequence, 0, message);
    this.#endAtSnapshot(base.index);
  }

  /** Discards the whole log, because the entries between the snapshot and `lostIndex` are missing. */
  #endAtSnapshot(lostIndex: number): void {
    this.#begin(this.#snapshotIndex, 0);
    this.#end = { sequence: 0, offset: 0, index: this.#snapshotIndex, term: 0 };
    this.#segments.length = 0;
    this.#highestSeen = Math.max(this.#highestSeen, lostIndex);
  }

  /**
   * Handles a reset record, which says that this server installed a snapshot from the leader. If that snapshot is
   * missing now, acknowledged entries are lost.
   */
  #reset(sequence: number, index: number, term: number): void {
    if (index > this.#snapshotIndex) this.#highestSeen = Math.max(this.#highestSeen, index);
    if (this.#isDamaged) return;
    if (index <= this.#snapshotIndex) return this.#begin(index, term);
    const message = `${segmentName(sequence)} continues a snapshot up to entry ${index}, which is missing or unreadable`;
    this.#damage(sequence, this.#end.offset, message);
    this.#endAtSnapshot(index);
  }

  #readSegment(header: SegmentHeader, next: SegmentHeader | undefined): void {
    const { sequence } = header;
    const name = segmentName(sequence);
    const size = this.#disk.size(name) ?? 0;
    const segment: Segment = {
      header,
      sequence,
      read: (offset, length) => this.#disk.read(name, offset, length),
      seed: checksumSeed(header.identity, sequence),
      size,
      limit: Math.min(size, next?.previous.offset ?? size),
      next,
    };
    if (this.#isDamaged && header.previous.index <= this.#snapshotIndex && !this.#isExtentUnknown)
      this.#beginAfterDamage(header.previous);
    this.#advanceEnd(sequence, SEGMENT_HEADER_BYTES);
    if (!this.#isDamaged) this.#lastBatchOffset = SEGMENT_HEADER_BYTES;
    for (let from: number | undefined = SEGMENT_HEADER_BYTES; from !== undefined; )
      from = this.#readFrom(segment, from);
    if (this.#end.sequence === sequence) this.#segments.push({ sequence, lastIndex: this.#lastIndex });
  }

  /**
   * Reads up to the first unreadable place. If a snapshot covers the damage, returns the offset at which to continue.
   */
  #readFrom(segment: Segment, from: number): number | undefined {
    const wasDamaged = this.#isDamaged;
    const { sequence, read, seed, limit, next } = segment;
    const offset = scanSegment(read, limit, seed, this.#recordVisitor(sequence), from);
    this.#advanceEnd(sequence, offset);
    if (next === undefined) this.#readTail(segment, offset);
    else this.#checkBoundary(segment, offset, next.previous);
    if (wasDamaged || !this.#isDamaged) return undefined;
    const found = findEntries(read, offset + 8, limit, seed);
    if (found === undefined || found.index > this.#snapshotIndex + 1) return undefined;
    this.#beginAfterDamage({ index: found.index - 1, term: 0 });
    return found.offset;
  }

  /** Starts the log after the damage, because a snapshot contains every entry that can have been there. */
  #beginAfterDamage({ index, term }: { readonly index: number; readonly term: number }): void {
    this.#isDamaged = false;
    this.#findings.push({ ...(this.#findings.pop() as RecoveryFinding), type: "covered" });
    this.#begin(index, term);
  }

  /**
   * Compares the readable end of a segment with the end that the next segment's header records. Anything missing is
   * damage and not a torn write, because the segment was synced that far before the next one was created.
   */
  #checkBoundary(segment: Segment, offset: number, previous: Attested): void {
    this.#highestSeen = Math.max(this.#highestSeen, previous.index);
    if (offset < previous.offset || (!this.#isDamaged && this.#lastIndex !== previous.index))
      this.#lost(segment, offset, previous);
    if (offset < segment.limit) this.#noteRest(segment, offset, segment.limit);
  }

  #advanceEnd(sequence: number, offset: number): void {
    if (!this.#isDamaged) this.#end = { sequence, offset, index: this.#lastIndex, term: this.#lastTerm };
  }

  #lost({ sequence, size }: Segment, offset: number, attested: Attested): void {
    if (this.#isDamaged) return;
    const what = offset === size ? "the file ends here" : "unreadable";
    const place = describePlace(sequence, offset);
    this.#damage(sequence, offset, `${place}: ${what}, though the log was on disk up to offset ${attested.offset}`);
    this.#highestSeen = Math.max(this.#highestSeen, attested.index);
  }

  /** Searches the unreadable rest of a segment for signs of lost data. Returns whether it contains any records. */
  #noteRest(segment: Segment, from: number, to: number): boolean {
    const evidence = searchEvidence(segment.read, from, to, segment.seed, segment.sequence);
    if (evidence.hardState !== undefined) this.#noteCutHardState(evidence.hardState);
    if (this.#isDamaged || evidence.attested !== undefined)
      this.#highestSeen = Math.max(this.#highestSeen, evidence.lastIndex, evidence.attested?.index ?? 0);
    if (evidence.attested !== undefined) this.#lost(segment, from, evidence.attested);
    return evidence.hasRecords;
  }

  #readTail(segment: Segment, offset: number): void {
    const { sequence, size } = segment;
    const slot = this.#slots.find((one) => one.durable.sequence === sequence && one.durable.offset > offset);
    if (slot !== undefined) this.#lost(segment, offset, slot.durable);
    const hasRecords = this.#noteRest(segment, offset, size);
    this.#checkLength(segment, offset, hasRecords);
    if (!hasRecords || this.#isDamaged) return;
    const message = `${describePlace(sequence, offset)}: a write that was never confirmed is cut off`;
    this.#findings.push({ type: "torn", sequence, offset, message });
  }

  /**
   * Checks for a truncated file. A segment gets its full length before its first record is written, so a shorter file
   * has lost its end. That is harmless if unused space still follows the last record. Otherwise an unknown amount of
   * the log is missing.
   */
  #checkLength({ sequence, size, header }: Segment, offset: number, hasRecords: boolean): void {
    if (size >= header.fileBytes || (!hasRecords && size - offset >= RECORD_HEADER_BYTES)) return;
    this.#isExtentUnknown = true;
    if (this.#isDamaged) return;
    const place = describePlace(sequence, offset);
    this.#damage(sequence, offset, `${place}: the file was cut off; it has ${size} of its ${header.fileBytes} bytes`);
  }

  #recordVisitor(sequence: number): RecordVisitor {
    return {
      entry: (index, term, kind, data, offset) => this.#entry(sequence, offset, index, term, kind, data),
      truncate: (index) => this.#truncate(index),
      reset: (index, term) => this.#reset(sequence, index, term),
      hardState: (state) => this.#noteHardState(state),
      batch: (_timeMs, _count, offset) => {
        this.#advanceEnd(sequence, offset);
        if (!this.#isDamaged) this.#lastBatchOffset = offset;
      },
    };
  }

  #entry(sequence: number, offset: number, index: number, term: number, kind: RaftEntryKind, data: Uint8Array): void {
    this.#highestSeen = Math.max(this.#highestSeen, index);
    if (this.#isDamaged) return;
    if (index !== this.#lastIndex + 1) {
      this.#damage(sequence, offset, `${describePlace(sequence, offset)}: entry ${index} follows ${this.#lastIndex}`);
      this.#cutTo(this.#end);
      return;
    }
    this.#lastIndex = index;
    this.#lastTerm = term;
    this.#visitor.entry(index, term, kind, data);
  }

  #truncate(index: number): void {
    if (this.#isDamaged || index >= this.#lastIndex) return;
    if (index < this.#baseIndex) this.#begin(index, 0);
    else this.#cutTo({ index, term: 0 });
  }

  #cutTo({ index, term }: { readonly index: number; readonly term: number }): void {
    this.#lastIndex = index;
    this.#lastTerm = term;
    this.#visitor.truncateAfter(index);
  }

  /**
   * The hard state slots record which segment was being written. Checks that this segment is present: if it is
   * missing, an unknown part of the log is lost.
   */
  #checkHead(head: SegmentHeader | undefined): void {
    const active = Math.max(0, ...this.#slots.map((slot) => slot.activeSequence));
    const headSequence = head?.sequence ?? 0;
    const isLost = active > headSequence || (head === undefined && this.#files.damaged.length > 0);
    if (!isLost) return;
    const lost = active > 0 ? active : Math.max(...this.#files.damaged);
    const message = this.#files.damaged.includes(lost)
      ? `${describePlace(lost, 0)}: the header of the file is unreadable`
      : `${segmentName(lost)} was being written and is missing`;
    this.#damage(lost, 0, message);
    this.#isExtentUnknown = true;
  }

  /**
   * The slots are on disk before the first entry is written. If their file is missing, as in an incomplete copy of the
   * folder, nothing shows whether the newest segments are missing too.
   */
  #checkSlots(): void {
    if (this.#highestSeen === 0 || this.#disk.size(SLOTS_NAME) !== undefined) return;
    const { sequence, offset } = this.#end;
    this.#damage(sequence, offset, `${SLOTS_NAME} is missing, so the newest segments may be missing too`);
    this.#isExtentUnknown = true;
  }

  #conclude(chain: readonly SegmentHeader[]): Recovery {
    const live = new Set(this.#segments.map((segment) => segment.sequence));
    const all = [...this.#files.readable.map((header) => header.sequence), ...this.#files.damaged];
    const mustReach = this.#isExtentUnknown ? MUST_REACH_NEVER : this.#hardState.mustReach;
    const hardState = this.#isDamaged
      ? { ...this.#hardState, mustReach: Math.max(mustReach, this.#highestSeen) }
      : this.#hardState;
    return {
      hardState,
      end: { ...this.#end, index: this.#lastIndex, term: this.#lastTerm },
      baseIndex: this.#baseIndex,
      attestedIndex: this.#highestSeen,
      segments: chain.length === 0 ? [] : this.#segments,
      voidSequences: all.filter((sequence) => !live.has(sequence)).sort((left, right) => left - right),
      nextSequence: Math.max(0, ...all, ...this.#slots.map((slot) => slot.activeSequence)) + 1,
      findings: this.#findings,
      lastBatchOffset: this.#lastBatchOffset,
      continuableBytes: this.#continuableBytes(chain.at(-1), all),
      nextSlot: this.#nextSlot,
    };
  }

  #continuableBytes(head: SegmentHeader | undefined, sequences: readonly number[]): number | undefined {
    if (head === undefined || this.#isDamaged || head.sequence < Math.max(...sequences)) return undefined;
    const isIntact = this.#findings.every((finding) => finding.sequence !== head.sequence);
    const isComplete = (this.#disk.size(segmentName(head.sequence)) ?? 0) >= head.fileBytes;
    return isIntact && isComplete ? head.fileBytes : undefined;
  }
}

/**
 * Returns the slot to overwrite next, which is the one with the older hard state. If both have the same, it is the one
 * with the later log position: `LogWriter.note` wrote that one without a sync, so only the other is known to be
 * durable.
 */
function nextSlotOf(first: Slot | undefined, second: Slot | undefined): 0 | 1 {
  if (first === undefined || second === undefined) return first === undefined ? 0 : 1;
  const difference = first.hardState.generation - second.hardState.generation;
  if (difference !== 0) return difference > 0 ? 1 : 0;
  return isBehind(first.durable, second.durable) ? 1 : 0;
}

function isBehind(left: Attested, right: Attested): boolean {
  return left.sequence < right.sequence || (left.sequence === right.sequence && left.offset < right.offset);
}
