import { type Checksum, concatBytes, FixedWidthReader, FixedWidthWriter, crc32c } from "#core/base";
import { decodeConfiguration, encodeConfiguration } from "./configuration.ts";
import { entryCount, type EntryRun, readRuns, unpackEntries } from "./entry-run.ts";
import type { AppendRequest, Message, SnapshotDescription } from "./message.ts";

/** The sender of a frame. Every frame names it, and a server drops frames from another cluster. */
export interface FrameSender {
  readonly clusterId: string;
  /** The number of times that the sending server has started. */
  readonly incarnation: number;
}

/** The reason for dropping a frame. The service counts these; it never answers such a frame. */
export type FrameDrop = "truncated" | "magic" | "version" | "checksum" | "cluster" | "malformed";

export type FrameReading =
  | { readonly type: "message"; readonly message: Message; readonly incarnation: number }
  | { readonly type: "dropped"; readonly reason: FrameDrop };

/**
 * The layout of a frame. Offsets: 0 magic, 4 version, 5 message type, 6 zero, 8 length of the whole frame, 12 checksum,
 * 16 the rest: cluster id, from, to, incarnation, term, and the fields of the message type. The checksum covers the
 * rest, and starts from the checksum of the bytes before it.
 */
const MAGIC = 0x31_46_52_44; // "DRF1"
export const FRAME_VERSION = 1;
const HEADER_BYTES = 16;

const types: readonly (Message["type"] | undefined)[] = [
  undefined,
  "vote-request",
  "vote-response",
  "append-request",
  "append-response",
  "heartbeat",
  "heartbeat-response",
  "snapshot-chunk",
  "snapshot-response",
  "timeout-now",
];
/** The head of a frame usually fits into this size. */
const INITIAL_CAPACITY_BYTES = 256;

export function encodeFrame(message: Message, sender: FrameSender): Uint8Array {
  return concatBytes(frameParts(message, sender));
}

/** Returns a frame as its head, followed by the message's entries or snapshot chunk, which are not copied. */
export function frameParts(message: Message, sender: FrameSender, checksum: Checksum = crc32c): Uint8Array[] {
  const writer = new FixedWidthWriter(INITIAL_CAPACITY_BYTES);
  writer.u32(MAGIC);
  writer.u8(FRAME_VERSION);
  writer.u8(types.indexOf(message.type));
  writer.u8(0);
  writer.u8(0);
  writer.u32(0);
  writer.u32(0);
  writer.text(sender.clusterId);
  writer.text(message.from);
  writer.text(message.to);
  writer.u64(sender.incarnation);
  writer.u64(message.term);
  writeFields(writer, message);
  const head = writer.bytes;
  const payload = payloadOf(message);
  const length = payload.reduce((sum, part) => sum + part.length, head.length);
  writer.patchU32(8, length);
  const crc = payload.reduce((seed, part) => checksum(part, seed, 0), checksumOf(head, checksum));
  writer.patchU32(12, crc);
  return [head, ...payload];
}

function payloadOf(message: Message): Uint8Array[] {
  if (message.type === "append-request") return message.runs.map((run) => run.bytes);
  return message.type === "snapshot-chunk" ? [message.data] : [];
}

function checksumOf(frame: Uint8Array, checksum: Checksum): number {
  return checksum(frame, crc32c(frame, 0, 0, 12), HEADER_BYTES);
}

function writeFields(writer: FixedWidthWriter, message: Message): void {
  switch (message.type) {
    case "vote-request":
      writer.u8(message.preVote ? 1 : 0);
      writer.u8(message.transfer ? 1 : 0);
      for (const value of [message.round, message.lastIndex, message.lastTerm]) writer.u64(value);
      return;
    case "vote-response":
      writer.u8(message.preVote ? 1 : 0);
      writer.u8(message.granted ? 1 : 0);
      return writer.u64(message.round);
    case "append-request":
      return writeAppend(writer, message);
    case "append-response":
      writer.u8(message.accepted ? 1 : 0);
      for (const value of [message.sequence, message.matchIndex, message.hintTerm]) writer.u64(value);
      return;
    case "heartbeat":
      writer.u64(message.commit);
      return writer.u64(message.round);
    case "heartbeat-response":
      return writer.u64(message.round);
    case "snapshot-chunk":
      writeSnapshot(writer, message.snapshot);
      writer.u64(message.offset);
      return writer.u32(message.data.length);
    case "snapshot-response":
      writer.text(message.snapshotId);
      writer.u64(message.nextOffset);
      return writer.u8(message.installed ? 1 : 0);
    default:
      return;
  }
}

function writeAppend(writer: FixedWidthWriter, message: AppendRequest): void {
  for (const value of [message.sequence, message.previousIndex, message.previousTerm, message.commit])
    writer.u64(value);
  writer.u32(entryCount(message.runs));
}

function writeSnapshot(writer: FixedWidthWriter, snapshot: SnapshotDescription): void {
  writer.text(snapshot.id);
  for (const value of [snapshot.index, snapshot.term, snapshot.bytes]) writer.u64(value);
  writer.text(snapshot.hash);
  writer.blob(encodeConfiguration(snapshot.configuration));
}

/** Decodes a frame and never throws, whatever the bytes. Entry data and snapshot chunks are views into `frame`. */
export function decodeFrame(frame: Uint8Array, clusterId: string, checksum: Checksum = crc32c): FrameReading {
  const drop = (reason: FrameDrop): FrameReading => ({ type: "dropped", reason });
  if (frame.length < HEADER_BYTES) return drop("truncated");
  const head = new FixedWidthReader(frame, 0);
  if (head.u32() !== MAGIC) return drop("magic");
  const version = head.u8();
  const type = types[head.u8()];
  head.u8();
  head.u8();
  if (head.u32() !== frame.length) return drop("truncated");
  if (head.u32() !== checksumOf(frame, checksum)) return drop("checksum");
  if (version !== FRAME_VERSION) return drop("version");
  if (head.text() !== clusterId) return drop(head.isBroken ? "malformed" : "cluster");
  const [from, to] = [head.text(), head.text()];
  const incarnation = head.u64();
  const message = type === undefined ? undefined : readMessage(head, type, { from, to, term: head.u64() });
  if (message === undefined || !head.isAtEnd) return drop("malformed");
  return { type: "message", message, incarnation };
}

interface Envelope {
  readonly from: string;
  readonly to: string;
  readonly term: number;
}

function readMessage(reader: FixedWidthReader, type: Message["type"], envelope: Envelope): Message | undefined {
  switch (type) {
    case "vote-request": {
      const [preVote, transfer] = [reader.flag(), reader.flag()];
      const [round, lastIndex, lastTerm] = [reader.u64(), reader.u64(), reader.u64()];
      return { type, ...envelope, preVote, transfer, round, lastIndex, lastTerm };
    }
    case "vote-response": {
      const [preVote, granted] = [reader.flag(), reader.flag()];
      return { type, ...envelope, preVote, granted, round: reader.u64() };
    }
    case "append-request":
      return readAppend(reader, envelope);
    case "append-response": {
      const accepted = reader.flag();
      const [sequence, matchIndex, hintTerm] = [reader.u64(), reader.u64(), reader.u64()];
      return { type, ...envelope, accepted, sequence, matchIndex, hintTerm };
    }
    case "heartbeat":
      return { type, ...envelope, commit: reader.u64(), round: reader.u64() };
    case "heartbeat-response":
      return { type, ...envelope, round: reader.u64() };
    case "snapshot-chunk":
      return readChunk(reader, envelope);
    case "snapshot-response":
      return { type, ...envelope, snapshotId: reader.text(), nextOffset: reader.u64(), installed: reader.flag() };
    case "timeout-now":
      return { type, ...envelope };
    default:
      return undefined;
  }
}

function readAppend(reader: FixedWidthReader, envelope: Envelope): AppendRequest | undefined {
  const [sequence, previousIndex, previousTerm, commit] = [reader.u64(), reader.u64(), reader.u64(), reader.u64()];
  const count = reader.u32();
  const runs = readRuns(reader.rest(), previousIndex + 1);
  if (runs === undefined || entryCount(runs) !== count) return undefined;
  if (!runs.every((run, at) => isPlausible(run, runs[at - 1]?.term ?? previousTerm, envelope.term))) return undefined;
  return { type: "append-request", ...envelope, sequence, previousIndex, previousTerm, runs, commit };
}

function isPlausible(run: EntryRun, termMin: number, termMax: number): boolean {
  if (run.term < termMin || run.term > termMax) return false;
  return run.kind !== "configuration" || unpackEntries([run]).every(({ data }) => decodeConfiguration(data));
}

function readChunk(reader: FixedWidthReader, envelope: Envelope): Message | undefined {
  const id = reader.text();
  const [index, term, bytes] = [reader.u64(), reader.u64(), reader.u64()];
  const hash = reader.text();
  const configuration = decodeConfiguration(reader.blob());
  const offset = reader.u64();
  const data = reader.blob();
  if (configuration === undefined) return undefined;
  const snapshot = { id, index, term, configuration, bytes, hash };
  return { type: "snapshot-chunk", ...envelope, snapshot, offset, data };
}
