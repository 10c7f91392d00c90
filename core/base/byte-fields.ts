import { assert } from "./assert.ts";
import { compareBytes, utf8Decode, utf8Encode } from "./bytes.ts";

const WORD = 0x1_0000_0000;
const TEXT_BYTES_MAX = 255;
const PRINTABLE_ASCII = /^[ -~]*$/;

/** Appends little-endian fields to a buffer that grows. */
export class FixedWidthWriter {
  #bytes: Uint8Array;
  #view: DataView;
  length = 0;

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  u8(value: number): void {
    const at = this.#room(1);
    this.#view.setUint8(at, value);
  }

  u32(value: number): void {
    const at = this.#room(4);
    this.#view.setUint32(at, value, true);
  }

  u64(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) assert(false, `${value} is not a 53-bit whole number`);
    const at = this.#room(8);
    this.#view.setUint32(at, value >>> 0, true);
    this.#view.setUint32(at + 4, Math.floor(value / WORD), true);
  }

  /** Writes a string of at most 255 bytes of UTF-8, preceded by its length in one byte. */
  text(value: string): void {
    if (value.length <= TEXT_BYTES_MAX && PRINTABLE_ASCII.test(value)) return this.#ascii(value);
    const encoded = utf8Encode(value);
    assert(encoded.length <= TEXT_BYTES_MAX, () => `"${value}" is longer than ${TEXT_BYTES_MAX} bytes`);
    this.u8(encoded.length);
    const at = this.#room(encoded.length);
    this.#bytes.set(encoded, at);
  }

  /**
   * Writes an ASCII string byte by byte. That is faster than `TextEncoder`, which allocates a buffer for each string.
   */
  #ascii(value: string): void {
    this.u8(value.length);
    const at = this.#room(value.length);
    for (let index = 0; index < value.length; index++) this.#bytes[at + index] = value.charCodeAt(index);
  }

  /** Writes any number of bytes, preceded by their length in four bytes. */
  blob(value: Uint8Array): void {
    this.u32(value.length);
    const at = this.#room(value.length);
    this.#bytes.set(value, at);
  }

  patchU32(at: number, value: number): void {
    this.#view.setUint32(at, value, true);
  }

  /**
   * Reserves `count` bytes and returns their offset. This may replace `#bytes` and `#view`, so call it before you use
   * either.
   */
  #room(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.length, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    return at;
  }
}

/**
 * Reads fields. If one of them is truncated or invalid, `isBroken` becomes true, and all values from then on are empty.
 */
export class FixedWidthReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at: number;
  isBroken = false;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#at = at;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  get isAtEnd(): boolean {
    return !this.isBroken && this.left === 0;
  }

  u8(): number {
    const at = this.#take(1);
    return at === undefined ? 0 : this.#view.getUint8(at);
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) this.isBroken = true;
    return value === 1;
  }

  u32(): number {
    const at = this.#take(4);
    return at === undefined ? 0 : this.#view.getUint32(at, true);
  }

  u64(): number {
    const at = this.#take(8);
    if (at === undefined) return 0;
    const value = this.#view.getUint32(at + 4, true) * WORD + this.#view.getUint32(at, true);
    if (Number.isSafeInteger(value)) return value;
    this.isBroken = true;
    return 0;
  }

  /**
   * Reads a string, and treats malformed UTF-8 as invalid. Decoding it would insert replacement characters of three
   * bytes each, so the string might be too long to be written again.
   */
  text(): string {
    const length = this.u8();
    const at = this.#take(length);
    if (at === undefined) return "";
    const bytes = this.#bytes.subarray(at, at + length);
    const value = utf8Decode(bytes);
    if (!value.includes("\ufffd") || compareBytes(utf8Encode(value), bytes) === 0) return value;
    this.isBroken = true;
    return "";
  }

  /** Returns a view into the buffer, not a copy. */
  blob(): Uint8Array {
    return this.#slice(this.u32());
  }

  /** Returns a view of all remaining bytes. */
  rest(): Uint8Array {
    return this.#slice(this.left);
  }

  #slice(length: number): Uint8Array {
    const at = this.#take(length);
    return at === undefined ? new Uint8Array(0) : this.#bytes.subarray(at, at + length);
  }

  #take(count: number): number | undefined {
    if (this.isBroken || count > this.left) {
      this.isBroken = true;
      return undefined;
    }
    const at = this.#at;
    this.#at += count;
    return at;
  }
}
