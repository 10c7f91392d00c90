import { assert, utf8Decode, utf8Encode } from "#core/base";
import type { LogBatch } from "#core/log";
import { type RaftEntryKind, entryKinds, type EntryRun } from "#core/raft";

/**
 * A command that the main thread sends to the worker through a shared ring buffer. It has at most one run of entries,
 * which limits its size. A batch with more runs is sent as several commands.
 */
export type LogCommand =
  | { readonly type: "append"; readonly batch: LogBatch }
  | { readonly type: "release"; readonly before: number }
  | { readonly type: "close" };

const types = ["append", "release", "close"] as const;

/** A command begins with these numbers, each a 64-bit float. The bytes of its run follow, and then those of its vote. */
const field = {
  type: 0,
  before: 1,
  epoch: 2,
  truncateAfter: 3,
  resetIndex: 4,
  resetTerm: 5,
  term: 6,
  mustReach: 7,
  voteBytes: 8,
  firstIndex: 9,
  count: 10,
  runTerm: 11,
  kind: 12,
} as const;
const FIELDS = Object.keys(field).length;
const HEAD_BYTES = FIELDS * Float64Array.BYTES_PER_ELEMENT;
/** The value of a field that the command does not have. */
const ABSENT = -1;

/** Divides a batch into commands. The first one carries the changes that must come before the entries. */
export function appendCommands(batch: LogBatch): LogCommand[] {
  const { epoch, runs } = batch;
  if (runs.length <= 1) return [{ type: "append", batch }];
  const later = { epoch, truncateAfter: undefined, reset: undefined, hardState: undefined };
  return runs.map((run, at) => ({
    type: "append",
    batch: { ...(at === 0 ? batch : later), runs: [run] },
  }));
}

export function commandBytes(command: LogCommand): number {
  if (command.type !== "append") return HEAD_BYTES;
  return HEAD_BYTES + (command.batch.runs[0]?.bytes.length ?? 0) + (voteOf(command.batch)?.length ?? 0);
}

function voteOf({ hardState }: LogBatch): Uint8Array | undefined {
  return hardState?.vote === undefined ? undefined : utf8Encode(hardState.vote);
}

export function encodeCommand(command: LogCommand, target: Uint8Array): void {
  const head = new Float64Array(target.buffer, target.byteOffset, FIELDS);
  head[field.type] = types.indexOf(command.type);
  if (command.type === "release") head[field.before] = command.before;
  if (command.type !== "append") return;
  const { epoch, truncateAfter, reset, hardState, runs } = command.batch;
  assert(runs.length <= 1, "a command has at most one run");
  const vote = voteOf(command.batch);
  head[field.epoch] = epoch;
  head[field.truncateAfter] = truncateAfter ?? ABSENT;
  head[field.resetIndex] = reset?.index ?? ABSENT;
  head[field.resetTerm] = reset?.term ?? ABSENT;
  head[field.term] = hardState?.term ?? ABSENT;
  head[field.mustReach] = hardState?.mustReach ?? ABSENT;
  head[field.voteBytes] = vote?.length ?? ABSENT;
  head[field.count] = ABSENT;
  if (vote) target.set(vote, target.length - vote.length);
  if (runs[0]) encodeRun(runs[0], head, target);
}

function encodeRun({ firstIndex, count, term, kind, bytes }: EntryRun, head: Float64Array, target: Uint8Array): void {
  head[field.firstIndex] = firstIndex;
  head[field.count] = count;
  head[field.runTerm] = term;
  head[field.kind] = entryKinds.indexOf(kind);
  // `set` and `copy` write to shared memory byte by byte if the source is not aligned, whereas `fill` uses memcpy.
  Buffer.from(target.buffer, target.byteOffset + HEAD_BYTES, bytes.length).fill(bytes);
}

/** Decodes a command. Its run is not copied, so it is valid only until the command is freed in the ring. */
export function decodeCommand(bytes: Uint8Array): LogCommand {
  const head = new Float64Array(bytes.buffer, bytes.byteOffset, FIELDS);
  const read = (position: number): number => head[position] as number;
  const type = types[read(field.type)];
  assert(type !== undefined, "the worker knows every command");
  if (type === "close") return { type };
  if (type === "release") return { type, before: read(field.before) };
  return { type, batch: decodeBatch(read, bytes) };
}

function decodeBatch(read: (position: number) => number, bytes: Uint8Array): LogBatch {
  const has = (position: number): boolean => read(position) !== ABSENT;
  const voteAt = bytes.length - (has(field.voteBytes) ? read(field.voteBytes) : 0);
  const vote = has(field.voteBytes) ? utf8Decode(bytes.slice(voteAt)) : undefined;
  return {
    epoch: read(field.epoch),
    truncateAfter: has(field.truncateAfter) ? read(field.truncateAfter) : undefined,
    reset: has(field.resetIndex) ? { index: read(field.resetIndex), term: read(field.resetTerm) } : undefined,
    hardState: has(field.term) ? { term: read(field.term), vote, mustReach: read(field.mustReach) } : undefined,
    runs: has(field.count) ? [decodeRun(read, bytes.subarray(HEAD_BYTES, voteAt))] : [],
  };
}

function decodeRun(read: (position: number) => number, bytes: Uint8Array): EntryRun {
  const kind = entryKinds[read(field.kind)] as RaftEntryKind;
  return { firstIndex: read(field.firstIndex), count: read(field.count), term: read(field.runTerm), kind, bytes };
}
