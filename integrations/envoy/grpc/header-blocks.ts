/**
 * Reads and writes the header blocks of HTTP/2 (RFC 7541). The control plane needs only one header of a request, its
 * path, so the others are skipped without being decoded.
 */

const STATIC_ENTRIES = 61;
const staticPaths = new Map([
  [4, "/"],
  [5, "/index.html"],
]);
/** The dynamic table has 4,096 bytes, and each entry takes at least 32. */
const DYNAMIC_ENTRIES_MAX = 128;
/** The characters whose Huffman codes have 0 to 8 bits, in the order of their codes (RFC 7541, appendix B). */
const charactersByBits = [
  "",
  "",
  "",
  "",
  "",
  "012aceiost",
  " %-./3456789=A_bdfghlmnpru",
  ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
  "&*,;XZ",
];

/** Finds the paths in the header blocks of one connection. It must see all blocks, because they refer to earlier ones. */
export class PathReader {
  /**
   * The dynamic table, newest first. Headers other than the path are undefined. An entry may stay here after the client
   * has evicted it, which is harmless, because indexes count from the newest entry.
   */
  readonly #table: (string | undefined)[] = [];

  /** Returns the path, or an empty text if there is none. Throws a RangeError if the block is malformed. */
  read(block: Buffer): string {
    const cursor = new Cursor(block);
    let path = "";
    while (cursor.at < block.length) path = this.#field(cursor) ?? path;
    return path;
  }

  #field(cursor: Cursor): string | undefined {
    const first = cursor.bytes.readUInt8(cursor.at);
    if (first >= 0x80) return this.#entry(cursor.integer(7));
    const isRemembered = first >= 0x40;
    // This field changes the size of the dynamic table.
    if (!isRemembered && first >= 0x20) return void cursor.integer(5);
    const nameIndex = cursor.integer(isRemembered ? 6 : 4);
    const isPath = nameIndex === 0 ? cursor.text() === ":path" : this.#entry(nameIndex) !== undefined;
    const path = isPath ? cursor.text() : void cursor.skipText();
    if (isRemembered && this.#table.unshift(path) > DYNAMIC_ENTRIES_MAX) this.#table.pop();
    return path;
  }

  #entry(index: number): string | undefined {
    if (index === 0 || index > STATIC_ENTRIES + this.#table.length)
      throw new RangeError(`no header has index ${index}`);
    return index <= STATIC_ENTRIES ? staticPaths.get(index) : this.#table[index - STATIC_ENTRIES - 1];
  }
}

class Cursor {
  readonly bytes: Buffer;
  at = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  integer(prefixBits: number): number {
    const prefixMax = 2 ** prefixBits - 1;
    let value = this.bytes.readUInt8(this.at++) & prefixMax;
    if (value < prefixMax) return value;
    for (let shift = 0; shift <= 28; shift += 7) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new RangeError("a number is too long");
  }

  /** Returns the position at which the skipped text begins. */
  skipText(): number {
    const length = this.integer(7);
    this.at += length;
    if (this.at > this.bytes.length) throw new RangeError("a header is longer than its block");
    return this.at - length;
  }

  text(): string {
    const isHuffman = this.bytes.readUInt8(this.at) >= 0x80;
    const bytes = this.bytes.subarray(this.skipText(), this.at);
    return isHuffman ? fromHuffman(bytes) : bytes.toString("latin1");
  }
}

/** Decodes a text. If it has a character with a longer code, which no gRPC method has, the result is empty. */
function fromHuffman(bytes: Buffer): string {
  let text = "";
  let bits = 0;
  // The code is canonical, so the bits that were read give a position among the codes of the same length.
  let position = 0;
  for (const byte of bytes) {
    for (let shift = 7; shift >= 0; shift--) {
      const characters = charactersByBits[++bits];
      if (characters === undefined) return "";
      position = position * 2 + ((byte >> shift) & 1);
      if (position >= characters.length) position -= characters.length;
      else {
        text += characters[position];
        bits = position = 0;
      }
    }
  }
  return text;
}

/** Encodes headers whose texts are ASCII, without compression. */
export function headerBlock(headers: Readonly<Record<string, string>>): Buffer {
  const fields = Object.entries(headers).map(([name, value]) => `\0${withLength(name)}${withLength(value)}`);
  // The first byte sets the size of the dynamic table to zero, which satisfies any limit that the client has set.
  return Buffer.from(`\x20${fields.join("")}`, "latin1");
}

function withLength(text: string): string {
  if (text.length < 0x7f) return String.fromCharCode(text.length) + text;
  const bytes = [0x7f];
  let rest = text.length - 0x7f;
  for (; rest >= 0x80; rest >>= 7) bytes.push((rest & 0x7f) | 0x80);
  return String.fromCharCode(...bytes, rest) + text;
}
