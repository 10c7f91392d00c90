import { assert } from "#core/base";
import { type EntryRun, PACKED_HEAD_BYTES, packedEnd } from "#core/raft";
import type { ByteView } from "./bytes.ts";
import {
  alignedBytes,
  ENTRY_PREFIX_BYTES,
  RECORD_HEADER_BYTES,
  recordKinds,
  sealRecord,
  writeRecordHeader,
} from "./record.ts";

/** Returns the size of the records that the entries of a run become. */
export function entryRecordsBytes({ bytes }: EntryRun): number {
  let total = 0;
  for (let at = 0, end = 0; at < bytes.length; at = end) {
    end = packedEnd(bytes, at);
    total += alignedBytes(ENTRY_PREFIX_BYTES + end - at - PACKED_HEAD_BYTES);
  }
  return total;
}

/**
 * Writes a record for each entry of a run, and returns the offset after the last one. The run is first copied to the
 * end of the buffer as one block, because moves within a buffer are much cheaper than many small copies into it. The
 * buffer must therefore have room for both the records and the run.
 */
export function writeEntryRecords(run: EntryRun, view: ByteView, start: number, seed: number): number {
  const { bytes } = view;
  const kindNumber = recordKinds[run.kind];
  // V8 copies from shared memory byte by byte unless both sides are aligned.
  const copyAt = (bytes.length - run.bytes.length) & ~7;
  let at = copyAt;
  let offset = start;
  bytes.set(run.bytes, at);
  for (let position = 0; position < run.count; position++) {
    const dataAt = at + PACKED_HEAD_BYTES;
    const bodyAt = offset + RECORD_HEADER_BYTES;
    at = packedEnd(bytes, at);
    writeRecordHeader(view, offset, kindNumber, ENTRY_PREFIX_BYTES + at - dataAt);
    view.setU64(bodyAt, run.firstIndex + position);
    view.setU64(bodyAt + 8, run.term);
    bytes.copyWithin(bodyAt + ENTRY_PREFIX_BYTES, dataAt, at);
    offset = sealRecord(view, offset, seed);
  }
  assert(offset <= copyAt, "the records have not overwritten their source");
  return offset;
}
