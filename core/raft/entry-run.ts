import { assert } from "#core/base";
import { type Entry, ENTRY_BYTES_MAX, type RaftEntryKind, entryKinds } from "./entry.ts";

/**
 * Consecutive entries of the same term and kind, packed as they travel in a frame. Entries are packed once, and are then
 * kept, sent and handed to the log in this form. An object for each entry would keep the garbage collector busy.
 */
export interface EntryRun {
  readonly firstIndex: number;
  readonly count: number;
  readonly term: number;
  readonly kind: RaftEntryKind;
  /** Each entry has its term at offset 0, its kind at 8, the length of its data at 9, and the data at 13. */
  readonly bytes: Uint8Array;
}

const KIND_AT = 8;
const LENGTH_AT = 9;
export const PACKED_HEAD_BYTES = 13;
/** The largest entry just fits into a run. */
const RUN_BYTES_MAX = PACKED_HEAD_BYTES + ENTRY_BYTES_MAX;
const WORD = 0x1_0000_0000;

export function lastIndexOf(run: EntryRun): number {
  return run.firstIndex + run.count - 1;
}

export function entryCount(runs: readonly EntryRun[]): number {
  let count = 0;
  for (const run of runs) count += run.count;
  return count;
}

/** Returns the size of the data in a run, plus `overheadBytes` for each entry. */
export function runBytes(run: EntryRun, overheadBytes: number): number {
  return run.bytes.length + run.count * (overheadBytes - PACKED_HEAD_BYTES);
}

/** Returns the offset at which the packed entry that begins at `at` ends. */
export function packedEnd(bytes: Uint8Array, at: number): number {
  return at + PACKED_HEAD_BYTES + wordAt(bytes, at + LENGTH_AT);
}

function wordAt(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  return (low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)) >>> 0;
}

/** Copies the data of new entries into as few runs as possible. `first` describes the first of these entries. */
export function packData(first: Omit<Entry, "data">, payloads: readonly Uint8Array[]): EntryRun[] {
  const runs: EntryRun[] = [];
  const { index, term, kind } = first;
  for (let from = 0, to = 0; from < payloads.length; from = to) {
    let length = 0;
    for (; to < payloads.length; to++) {
      const longer = length + PACKED_HEAD_BYTES + (payloads[to] as Uint8Array).length;
      if (longer > RUN_BYTES_MAX) break;
      length = longer;
    }
    assert(to > from, "an entry fits into a run");
    const run = { firstIndex: index + from, count: to - from, term, kind, bytes: new Uint8Array(length) };
    fill(run, payloads.slice(from, to));
    runs.push(run);
  }
  return runs;
}

function fill({ term, kind, bytes }: EntryRun, payloads: readonly Uint8Array[]): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const kindNumber = entryKinds.indexOf(kind);
  let at = 0;
  for (const data of payloads) {
    view.setUint32(at, term >>> 0, true);
    view.setUint32(at + 4, Math.floor(term / WORD), true);
    view.setUint8(at + KIND_AT, kindNumber);
    view.setUint32(at + LENGTH_AT, data.length, true);
    bytes.set(data, at + PACKED_HEAD_BYTES);
    at += PACKED_HEAD_BYTES + data.length;
  }
}

export function packEntries(entries: readonly Entry[]): EntryRun[] {
  const groups: { readonly first: Entry; readonly payloads: Uint8Array[] }[] = [];
  for (const entry of entries) {
    const group = groups.at(-1);
    const isAlike = group?.first.term === entry.term && group.first.kind === entry.kind;
    if (isAlike && group.first.index + group.payloads.length === entry.index) group.payloads.push(entry.data);
    else groups.push({ first: entry, payloads: [entry.data] });
  }
  return groups.flatMap(({ first, payloads }) => packData(first, payloads));
}

/** The data of the returned entries are views into the runs. */
export function unpackEntries(runs: readonly EntryRun[]): Entry[] {
  const entries: Entry[] = [];
  for (const run of runs) for (const reader = new RunReader(run); !reader.isDone; ) entries.push(reader.next());
  return entries;
}

/** Reads the entries of a run one by one. Their data are views into the run. */
export class RunReader {
  readonly #run: EntryRun;
  /** Looking the buffer up only once makes the views cheaper than `subarray` does. */
  readonly #buffer: ArrayBufferLike;
  #index: number;
  #at = 0;

  constructor(run: EntryRun) {
    this.#run = run;
    this.#buffer = run.bytes.buffer;
    this.#index = run.firstIndex;
  }

  get isDone(): boolean {
    return this.#at === this.#run.bytes.length;
  }

  next(): Entry {
    const { term, kind, bytes } = this.#run;
    const from = this.#at + PACKED_HEAD_BYTES;
    this.#at = packedEnd(bytes, this.#at);
    const data = new Uint8Array(this.#buffer, bytes.byteOffset + from, this.#at - from);
    return { index: this.#index++, term, kind, data };
  }
}

/** Divides packed entries from another server into runs without copying them. Returns undefined if they are malformed. */
export function readRuns(bytes: Uint8Array, firstIndex: number): EntryRun[] | undefined {
  const runs: EntryRun[] = [];
  for (let at = 0, index = firstIndex; at < bytes.length; ) {
    const run = firstRunIn(bytes.subarray(at, at + RUN_BYTES_MAX), index);
    if (run === undefined) return undefined;
    runs.push(run);
    at += run.bytes.length;
    index += run.count;
  }
  return runs;
}

function firstRunIn(bytes: Uint8Array, firstIndex: number): EntryRun | undefined {
  const term = termAt(bytes, 0);
  const kind = entryKinds[bytes[KIND_AT] as number];
  let count = 0;
  let end = 0;
  for (; end + PACKED_HEAD_BYTES <= bytes.length; count++) {
    const next = packedEnd(bytes, end);
    if (next > bytes.length || termAt(bytes, end) !== term || bytes[end + KIND_AT] !== bytes[KIND_AT]) break;
    end = next;
  }
  if (count === 0 || kind === undefined || !Number.isSafeInteger(term)) return undefined;
  return { firstIndex, count, term, kind, bytes: bytes.subarray(0, end) };
}

function termAt(bytes: Uint8Array, at: number): number {
  return wordAt(bytes, at + 4) * WORD + wordAt(bytes, at);
}

/** Returns the entries of a run whose indexes are between `from` and `to`, inclusive. There must be at least one. */
export function sliceRun(run: EntryRun, from: number, to = lastIndexOf(run)): EntryRun {
  const firstIndex = Math.max(from, run.firstIndex);
  const count = Math.min(to, lastIndexOf(run)) - firstIndex + 1;
  assert(count > 0, "a run is never empty");
  if (count === run.count) return run;
  const start = skip(run.bytes, 0, firstIndex - run.firstIndex);
  const end = to >= lastIndexOf(run) ? run.bytes.length : skip(run.bytes, start, count);
  return { firstIndex, count, term: run.term, kind: run.kind, bytes: run.bytes.subarray(start, end) };
}

function skip(bytes: Uint8Array, start: number, count: number): number {
  let at = start;
  for (let skipped = 0; skipped < count; skipped++) at = packedEnd(bytes, at);
  return at;
}

/** Returns how many of the first entries of a run fit in `bytesMax`, if they are measured as by `runBytes`. */
export function countWithin(run: EntryRun, bytesMax: number, overheadBytes: number): number {
  if (runBytes(run, overheadBytes) <= bytesMax) return run.count;
  for (let count = 0, end = 0; ; count++) {
    end = packedEnd(run.bytes, end);
    if (end + (count + 1) * (overheadBytes - PACKED_HEAD_BYTES) > bytesMax) return count;
  }
}
