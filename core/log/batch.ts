import type { EntryRun } from "#core/raft";
import type { ByteView } from "./bytes.ts";
import { entryRecordsBytes, writeEntryRecords } from "./entry-records.ts";
import { HARD_STATE_BYTES, type StoredHardState, writeHardState } from "./hard-state.ts";
import {
  alignedBytes,
  RECORD_HEADER_BYTES,
  type RecordKind,
  recordKinds,
  sealRecord,
  writeRecordHeader,
} from "./record.ts";
import type { Attested } from "./segment.ts";

/**
 * The changes of one `persist` effect of core/raft, in the order in which they are written: truncation or reset, then
 * the hard state, then the entries.
 */
export interface LogBatch {
  readonly epoch: number;
  readonly truncateAfter: number | undefined;
  readonly reset: { readonly index: number; readonly term: number } | undefined;
  readonly hardState:
    | { readonly term: number; readonly vote: string | undefined; readonly mustReach: number }
    | undefined;
  readonly runs: readonly EntryRun[];
}

/**
 * The body of a batch record: durable sequence, offset, index and term; the size and number of the records; the time.
 */
export const BATCH_BODY_BYTES = 56;
/** The body of a marker: durable sequence, offset, index and term. */
export const MARKER_BODY_BYTES = 32;
const INDEX_TERM_BYTES = 16;

export const BATCH_HEADER_BYTES = alignedBytes(BATCH_BODY_BYTES);
export const MARKER_BYTES = alignedBytes(MARKER_BODY_BYTES);

export function encodedBytes(batch: LogBatch): number {
  let bytes = 0;
  for (const run of batch.runs) bytes += entryRecordsBytes(run);
  if (batch.truncateAfter !== undefined) bytes += alignedBytes(INDEX_TERM_BYTES);
  if (batch.reset !== undefined) bytes += alignedBytes(INDEX_TERM_BYTES);
  if (batch.hardState !== undefined) bytes += alignedBytes(HARD_STATE_BYTES);
  return bytes;
}

export function writeAttested(view: ByteView, offset: number, attested: Attested): void {
  view.setU64(offset, attested.sequence);
  view.setU64(offset + 8, attested.offset);
  view.setU64(offset + 16, attested.index);
  view.setU64(offset + 24, attested.term);
}

export function readAttested(view: ByteView, offset: number): Attested | undefined {
  const sequence = view.u64(offset);
  const at = view.u64(offset + 8);
  const index = view.u64(offset + 16);
  const term = view.u64(offset + 24);
  if (sequence === undefined || at === undefined || index === undefined || term === undefined) return undefined;
  return { sequence, offset: at, index, term };
}

/** Writes records into a buffer, one after another. Their checksums all start from the seed of one segment. */
export class RecordEncoder {
  readonly #view: ByteView;
  readonly #seed: number;
  offset: number;
  count = 0;

  constructor(view: ByteView, offset: number, seed: number) {
    this.#view = view;
    this.offset = offset;
    this.#seed = seed;
  }

  /**
   * Writes the records of a batch. The hard state comes before the entries, so that the term on disk is never older
   * than the entries.
   */
  batch(batch: LogBatch, hardState: StoredHardState | undefined): void {
    if (batch.reset !== undefined) this.#indexAndTerm("reset", batch.reset.index, batch.reset.term);
    if (batch.truncateAfter !== undefined) this.#indexAndTerm("truncate", batch.truncateAfter, 0);
    if (hardState !== undefined) {
      writeHardState(this.#view, this.offset + RECORD_HEADER_BYTES, hardState);
      this.#seal("hardState", HARD_STATE_BYTES);
    }
    for (const run of batch.runs) {
      this.offset = writeEntryRecords(run, this.#view, this.offset, this.#seed);
      this.count += run.count;
    }
  }

  #indexAndTerm(kind: "reset" | "truncate", index: number, term: number): void {
    const bodyAt = this.offset + RECORD_HEADER_BYTES;
    this.#view.setU64(bodyAt, index);
    this.#view.setU64(bodyAt + 8, term);
    this.#seal(kind, INDEX_TERM_BYTES);
  }

  batchHeader(durable: Attested, bytes: number, count: number, timeMs: number): void {
    const bodyAt = this.offset + RECORD_HEADER_BYTES;
    writeAttested(this.#view, bodyAt, durable);
    this.#view.setU64(bodyAt + 32, bytes);
    this.#view.setU64(bodyAt + 40, count);
    this.#view.setU64(bodyAt + 48, timeMs);
    this.#seal("batch", BATCH_BODY_BYTES);
  }

  marker(durable: Attested): void {
    writeAttested(this.#view, this.offset + RECORD_HEADER_BYTES, durable);
    this.#seal("marker", MARKER_BODY_BYTES);
  }

  #seal(kind: RecordKind, length: number): void {
    writeRecordHeader(this.#view, this.offset, recordKinds[kind], length);
    this.offset = sealRecord(this.#view, this.offset, this.#seed);
    this.count++;
  }
}
