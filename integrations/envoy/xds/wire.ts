/**
 * Reads and writes the protobuf wire format directly (https://protobuf.dev/programming-guides/encoding/). A response
 * consists of a few small fields and of resources that are already encoded. Assembling it without the protobuf library
 * lets many streams share the encoded bytes.
 */
const VARINT = 0;
const FIXED_64 = 1;
const LENGTH_DELIMITED = 2;
const FIXED_32 = 5;
const VARINT_BITS_MAX = 70;

export function textField(number: number, text: string): Uint8Array {
  const length = Buffer.byteLength(text);
  const field = emptyField(number, length);
  field.write(text, field.length - length);
  return field;
}

export function bytesField(number: number, bytes: Uint8Array): Uint8Array {
  const field = emptyField(number, bytes.length);
  field.set(bytes, field.length - bytes.length);
  return field;
}

/** Returns a field whose content, its last `length` bytes, the caller must fill in. */
function emptyField(number: number, length: number): Buffer {
  const key = number * 8 + LENGTH_DELIMITED;
  const field = Buffer.allocUnsafe(varintBytes(key) + varintBytes(length) + length);
  writeVarint(field, length, writeVarint(field, key, 0));
  return field;
}

function varintBytes(value: number): number {
  return value < 0x80 ? 1 : 1 + varintBytes(value >>> 7);
}

/** Returns the position after the number. */
function writeVarint(bytes: Buffer, value: number, at: number): number {
  bytes[at] = value < 0x80 ? value : (value & 0x7f) | 0x80;
  return value < 0x80 ? at + 1 : writeVarint(bytes, value >>> 7, at + 1);
}

/**
 * Reads the length-delimited fields of a message in order, and skips numeric fields. Throws a RangeError if the message
 * is malformed.
 */
export class FieldReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;
  /** The number of the field that was read last. */
  number = 0;
  #from = 0;
  #to = 0;

  constructor(bytes: Uint8Array, from = 0, to = bytes.length) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#at = from;
    this.#end = to;
  }

  /** Moves to the next field; returns false at the end of the message. */
  next(): boolean {
    while (this.#at < this.#end) {
      const key = this.#varint();
      const type = key % 8;
      const length = type === LENGTH_DELIMITED ? this.#varint() : this.#lengthOf(type);
      this.#from = this.#at;
      this.#to = this.#at + length;
      if (this.#to > this.#end) throw new RangeError("a field is longer than its message");
      this.#at = this.#to;
      if (type !== LENGTH_DELIMITED) continue;
      this.number = (key - type) / 8;
      return true;
    }
    return false;
  }

  get text(): string {
    return this.#bytes.toString("utf8", this.#from, this.#to);
  }

  /**
   * Returns the text of a field inside the current field, which is itself a message. The result is empty if the field
   * is absent. Reading stops at the first match, because Envoy's `Node` message lists over 500 extensions after the ID
   * that the caller wants.
   */
  innerText(wanted: number, bytesMax = Infinity): string {
    const inner = new FieldReader(this.#bytes, this.#from, this.#to);
    // The bytes are cut and not the text, because a slice of a string keeps the whole string in memory.
    while (inner.next())
      if (inner.number === wanted)
        return this.#bytes.toString("utf8", inner.#from, Math.min(inner.#to, inner.#from + bytesMax));
    return "";
  }

  /**
   * Returns how many bytes of a numeric field are left to skip. A varint is consumed here, so the result for it is 0.
   */
  #lengthOf(type: number): number {
    if (type === FIXED_64) return 8;
    if (type === FIXED_32) return 4;
    if (type !== VARINT) throw new RangeError(`a field of the unknown type ${type}`);
    this.#varint();
    return 0;
  }

  #varint(): number {
    // Most numbers fit in one byte.
    const first = this.#bytes[this.#at];
    if (first !== undefined && first < 0x80 && this.#at < this.#end) {
      this.#at++;
      return first;
    }
    return this.#longVarint();
  }

  #longVarint(): number {
    let value = 0;
    for (let shift = 0; shift < VARINT_BITS_MAX; shift += 7) {
      const byte = this.#at < this.#end ? this.#bytes[this.#at++] : undefined;
      if (byte === undefined) throw new RangeError("the message ends within a number");
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new RangeError("a number is too long");
  }
}
