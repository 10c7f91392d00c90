import { err, failureOf, FailureError, ok, type Result, utf8Decode } from "#core/base";
import { ByteReader, ByteWriter, Slab } from "#core/wire";

/** A server may skip an entry of an unknown type if the entry has this flag. Without the flag, the server stops. */
export const FLAG_IGNORABLE = 1;

/** Release 0.1.0 knows the types of entries up to this number. Each release numbers its new types above all earlier ones. */
export const FIRST_RELEASE_TYPE_MAX = 449;

const ENVELOPE_VERSION = 1;

/**
 * A log entry. It contains everything that the state machine needs from the outside world: the time, a seed for random
 * numbers, and ids. The leader adds these, so that all servers apply the same values. The numbers that identify entry
 * types and payload fields are never reused.
 */
export interface LogEntry {
  readonly type: number;
  readonly version: number;
  readonly flags: number;
  readonly timeMs: number;
  readonly seed: number;
  readonly requestId: string;
  readonly payload: Uint8Array;
}

/**
 * Entries are allocated from shared blocks of memory, because all of them live about equally long: until the log is
 * compacted.
 */
const slab = new Slab();

export function encodeEntry(entry: Omit<LogEntry, "payload">, writePayload: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(slab);
  writer.byte(ENVELOPE_VERSION);
  writer.uint(entry.type);
  writer.uint(entry.version);
  writer.uint(entry.flags);
  writer.int(entry.timeMs);
  writer.uint(entry.seed);
  writer.text(entry.requestId);
  writer.nested(writePayload);
  return writer.finish();
}

/**
 * A log entry that reads its bytes on demand. The request id is rarely needed, so it is decoded only when asked for.
 */
export class ReadEntry implements LogEntry {
  readonly type: number;
  readonly version: number;
  readonly flags: number;
  readonly timeMs: number;
  readonly seed: number;
  readonly #requestId: ByteReader;
  /** The payload. It can be read only once. */
  readonly content: ByteReader;

  constructor(reader: ByteReader) {
    this.type = reader.uint();
    this.version = reader.uint();
    this.flags = reader.uint();
    this.timeMs = reader.int();
    this.seed = reader.uint();
    this.#requestId = reader.part();
    this.content = reader.part();
  }

  get requestId(): string {
    return utf8Decode(this.#requestId.rest());
  }

  get payload(): Uint8Array {
    return this.content.rest();
  }
}

export function decodeEntry(bytes: Uint8Array): Result<ReadEntry> {
  try {
    const reader = new ByteReader(bytes);
    const envelope = reader.byte();
    if (envelope !== ENVELOPE_VERSION)
      return err("corrupt", `log entry: this version of Drover does not know envelope version ${envelope}`);
    return ok(new ReadEntry(reader));
  } catch (error) {
    if (error instanceof FailureError) return { ok: false, failure: failureOf(error) };
    throw error;
  }
}
