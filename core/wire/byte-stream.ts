import { assert, FailureError, failure, utf8Decode } from "#core/base";
import type { Allowance } from "./allowance.ts";

const INITIAL_BYTES = 1024;
const SPARE_MAX = 8;
const SPARE_BYTES_MAX = 1024 * 1024;

const NO_BYTES = new Uint8Array(0);
const encoder = new TextEncoder();
/** Finished writers return their buffers here, because creating a buffer costs more than filling it. */
const spare: Uint8Array[] = [];

const SLAB_BYTES = 64 * 1024;
const SLICE_BYTES_MAX = 2 * 1024;
/** The maximum length of a varint. At seven bits per byte, 2^63 takes ten bytes. */
const UINT_BYTES_MAX = 10;
/** ASCII strings up to the length of a UUID are copied in a loop instead of going through the encoder. */
const LOOP_CHARACTERS_MAX = 36;
const FLOAT_BYTES = 8;
/** The scratch space for converting floats. Creating a `DataView` for each would cost more than the conversion. */
const floatBytes = new Uint8Array(FLOAT_BYTES);
const float = new DataView(floatBytes.buffer);

/**
 * Reports a number that cannot be written. Callers test the condition themselves, because passing a message closure to
 * `assert` would allocate on the hottest paths.
 */
function refuse(what: string, value: number): never {
  assert(false, `${what}: ${value}`);
}

/** Lets short results share larger pieces of memory, because creating a buffer for each costs more than filling it. */
export class Slab {
  #piece = new Uint8Array(0);
  #used = 0;

  /** Returns the current piece and where its free space begins. Call `keep` before another writer uses the slab. */
  get free(): { readonly piece: Uint8Array; readonly from: number } {
    if (this.#used + INITIAL_BYTES > this.#piece.length) {
      this.#piece = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    return { piece: this.#piece, from: this.#used };
  }

  /**
   * Returns the bytes from `from` to `end`. A short result remains in the shared piece, which stays in memory until the
   * last of its results is released. Share a slab only between results that live about equally long. Long results, and
   * those that outgrew the piece, are copied.
   */
  keep(buffer: Uint8Array, from: number, end: number): Uint8Array {
    if (buffer !== this.#piece || end - from > SLICE_BYTES_MAX) return buffer.slice(from, end);
    this.#used = end;
    return buffer.subarray(from, end);
  }
}

/** Appends numbers and strings to a growing buffer. Do not use a writer after `finish`. */
export class ByteWriter {
  readonly #slab: Slab | undefined;
  #from: number;
  #buffer: Uint8Array;
  #length: number;

  /** If `slab` is given, the writer fills the slab's memory directly. */
  constructor(slab?: Slab) {
    this.#slab = slab;
    const free = slab?.free;
    this.#buffer = free?.piece ?? spare.pop() ?? new Uint8Array(INITIAL_BYTES);
    this.#from = free?.from ?? 0;
    this.#length = this.#from;
  }

  /** Returns the number of bytes written so far. */
  get length(): number {
    return this.#length - this.#from;
  }

  /** Returns the written bytes. They have a buffer of their own or lie in the slab. */
  finish(): Uint8Array {
    const buffer = this.#buffer;
    const end = this.#length;
    this.#buffer = NO_BYTES;
    this.#length = 0;
    if (this.#slab) return this.#slab.keep(buffer, this.#from, end);
    if (spare.length < SPARE_MAX && buffer.length <= SPARE_BYTES_MAX) spare.push(buffer);
    return buffer.slice(0, end);
  }

  /** Returns the written bytes without copying them, and starts over. They are valid until the next write. */
  drain(): Uint8Array {
    const written = this.#buffer.subarray(this.#from, this.#length);
    this.#length = this.#from;
    return written;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  /** Writes an integer from 0 to 2^63 as a varint: seven bits per byte, the lowest bits first. */
  uint(value: number): void {
    if (!Number.isInteger(value) || value < 0 || value > 2 ** 63) refuse("uint", value);
    this.#reserve(UINT_BYTES_MAX);
    let rest = value;
    while (rest >= 0x80) {
      // `&` gives the correct low bits even beyond 2^32, and is much faster than `%` on large numbers.
      this.#buffer[this.#length++] = (rest & 0x7f) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.#buffer[this.#length++] = rest;
  }

  /** Writes 32 bits, the highest first. */
  uint32(value: number): void {
    this.#reserve(4);
    const buffer = this.#buffer;
    const at = this.#length;
    buffer[at] = value >>> 24;
    buffer[at + 1] = value >>> 16;
    buffer[at + 2] = value >>> 8;
    buffer[at + 3] = value;
    this.#length = at + 4;
  }

  /** Writes a signed whole number. The lowest bit of the first byte is the sign. */
  int(value: number): void {
    // Durations may exceed 2^53. The arithmetic stays exact, because it only divides by powers of two.
    if (!Number.isInteger(value) || Math.abs(value) > 2 ** 63) refuse("int", value);
    const magnitude = Math.abs(value);
    const low = ((magnitude & 0x3f) << 1) | (value < 0 ? 1 : 0);
    const rest = Math.floor(magnitude / 0x40);
    this.byte(rest > 0 ? low | 0x80 : low);
    if (rest > 0) this.uint(rest);
  }

  float(value: number): void {
    this.#reserve(FLOAT_BYTES);
    float.setFloat64(0, value, true);
    for (let at = 0; at < FLOAT_BYTES; at++) this.#buffer[this.#length++] = floatBytes[at] as number;
  }

  bytes(value: Uint8Array): void {
    this.uint(value.length);
    this.raw(value);
  }

  /** Writes bytes without their length, which the reader must know. */
  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#buffer.set(value, this.#length);
    this.#length += value.length;
  }

  /** Works like `raw` for a few bytes of a large array. Copying them in a loop is faster than creating a view. */
  range(source: Uint8Array, from: number, length: number): void {
    this.#reserve(length);
    const buffer = this.#buffer;
    const to = this.#length;
    for (let at = 0; at < length; at++) buffer[to + at] = source[from + at] as number;
    this.#length = to + length;
  }

  text(value: string): void {
    this.#reserve(UINT_BYTES_MAX + 3 * value.length);
    const start = this.#length - this.#from;
    // Guess the size of the length prefix. If the prefix needs more bytes, `#putLength` moves the string.
    const room = value.length < 0x80 ? 1 : 2;
    this.#length += room;
    if (value.length > LOOP_CHARACTERS_MAX || !this.#ascii(value))
      this.#length += encoder.encodeInto(value, this.#buffer.subarray(this.#length)).written;
    this.#putLength(start, room);
  }

  /**
   * Writes a short string if it consists of ASCII characters only. That avoids the array view that the encoder needs.
   * For any other string, it returns false and leaves the length unchanged.
   */
  #ascii(value: string): boolean {
    const buffer = this.#buffer;
    const at = this.#length;
    for (let index = 0; index < value.length; index++) {
      const code = value.charCodeAt(index);
      if (code >= 0x80) return false;
      buffer[at + index] = code;
    }
    this.#length = at + value.length;
    return true;
  }

  /** Writes the length of what `write` appends, followed by the appended bytes. */
  nested(write: (writer: ByteWriter) => void): void {
    this.nestedValue(write, undefined);
  }

  /** Like `nested`, but passes a value on, so that the caller need not create a function for each value. */
  nestedValue<T>(write: (writer: ByteWriter, value: T) => void, value: T): void {
    this.#reserve(1);
    const start = this.#length++ - this.#from;
    write(this, value);
    this.#putLength(start, 1);
  }

  /**
   * Writes the length of everything after `offset` into the `room` bytes reserved there. If the length takes a
   * different number of bytes, the content is moved.
   */
  #putLength(offset: number, room: number): void {
    const length = this.#length - this.#from - offset - room;
    const width = length < 0x80 ? 1 : length < 0x4000 ? 2 : Math.ceil(Math.log2(length + 1) / 7);
    this.#reserve(UINT_BYTES_MAX);
    const start = this.#from + offset;
    if (width !== room) {
      this.#buffer.copyWithin(start + width, start + room, this.#length);
    }
    this.#length = start;
    this.uint(length);
    if (this.#length !== start + width) refuse("the width of a length", length);
    this.#length += length;
  }

  /**
   * Makes room for `extra` bytes. If the buffer is too small, this writer's content is copied to a larger one, without
   * the other results in a shared slab.
   */
  #reserve(extra: number): void {
    if (this.#length + extra <= this.#buffer.length) return;
    const length = this.#length - this.#from;
    const grown = new Uint8Array(Math.max(2 * length, length + extra, INITIAL_BYTES));
    grown.set(this.#buffer.subarray(this.#from, this.#length));
    this.#buffer = grown;
    this.#from = 0;
    this.#length = length;
  }
}

/** Reads what `ByteWriter` wrote. Damaged input raises a `corrupt` failure, and the reader never reads past the end. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #at: number;

  /** Limits what may still be decoded. A reader shares it with the readers of its parts. */
  readonly allowance: Allowance | undefined;

  constructor(bytes: Uint8Array, start = 0, end = bytes.length, allowance?: Allowance) {
    this.allowance = allowance;
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  get isDone(): boolean {
    return this.#at >= this.#end;
  }

  get remaining(): number {
    return this.#end - this.#at;
  }

  byte(): number {
    if (this.#at >= this.#end) throw corrupt("the bytes end early");
    return this.#bytes[this.#at++] as number;
  }

  uint(): number {
    const value = this.#whole();
    if (!Number.isSafeInteger(value)) throw corrupt("a number over 2^53");
    return value;
  }

  /** Reads a varint of up to 2^63. Even beyond 2^53, the result is exactly the number that was written. */
  #whole(): number {
    let value = 0;
    let scale = 1;
    for (;;) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (value > 2 ** 63 || scale > 2 ** 63) throw corrupt("a number over 2^63");
      if (byte < 0x80) return value;
      scale *= 0x80;
    }
  }

  int(): number {
    const first = this.byte();
    const low = (first & 0x7f) >> 1;
    const magnitude = first & 0x80 ? low + this.#whole() * 0x40 : low;
    if (magnitude > 2 ** 63) throw corrupt("a number over 2^63");
    return first & 1 ? -magnitude : magnitude;
  }

  float(): number {
    const from = this.#skip(FLOAT_BYTES);
    for (let at = 0; at < FLOAT_BYTES; at++) floatBytes[at] = this.#bytes[from + at] as number;
    return float.getFloat64(0, true);
  }

  bytes(): Uint8Array {
    return this.take(this.uint());
  }

  /** Reads a big-endian unsigned 32-bit integer. */
  uint32(): number {
    return this.int32() >>> 0;
  }

  /** Reads a big-endian signed 32-bit integer, which V8 can always return without allocating memory. */
  int32(): number {
    const at = this.#skip(4);
    const bytes = this.#bytes;
    const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
    return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  }

  /** Returns the next `length` bytes as a view, not a copy. */
  take(length: number): Uint8Array {
    const at = this.#skip(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Copies the next few bytes into a large array. Copying them in a loop is faster than creating a view. */
  copyTo(target: Uint8Array, to: number, length: number): void {
    const source = this.#bytes;
    const from = this.#skip(length);
    for (let at = 0; at < length; at++) target[to + at] = source[from + at] as number;
  }

  /** Reads a length and returns a reader for that many bytes. */
  part(): ByteReader {
    const length = this.uint();
    const at = this.#skip(length);
    return new ByteReader(this.#bytes, at, at + length, this.allowance);
  }

  /** Returns the remaining bytes without consuming them. */
  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at, this.#end);
  }

  text(): string {
    return utf8Decode(this.bytes());
  }

  /**
   * Reads the number of items that follow. Each item takes at least one byte, so a count larger than the remaining
   * input is refused before any memory is allocated.
   */
  count(): number {
    const count = this.uint();
    if (count > this.remaining) throw corrupt("a count beyond the input");
    this.allowance?.takeElements(count);
    return count;
  }

  #skip(length: number): number {
    const at = this.#at;
    if (length > this.#end - at) throw corrupt("the bytes end early");
    this.#at += length;
    return at;
  }
}

function corrupt(message: string): FailureError {
  return new FailureError(failure("corrupt", `binary form: ${message}`));
}
