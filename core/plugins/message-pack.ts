import { compareBytes, concatBytes, ExactNumber, utf8Encode } from "#core/base";
import type { Plain } from "#core/hcl";

/** The first bytes of a string, a list or a map. A length below `shortMax` is added to `short`. */
interface Heads {
  readonly short: number;
  readonly shortMax: number;
  readonly for16Bits: number;
}

const STRING: Heads = { short: 0xa0, shortMax: 32, for16Bits: 0xda };
const LIST: Heads = { short: 0x90, shortMax: 16, for16Bits: 0xdc };
const MAP: Heads = { short: 0x80, shortMax: 16, for16Bits: 0xde };
const [NULL, FALSE, TRUE, FLOAT64, INT64] = [0xc0, 0xc2, 0xc3, 0xcb, 0xd3];

/** Encodes a value as MessagePack: https://github.com/msgpack/msgpack/blob/master/spec.md. */
export function messagePack(value: Plain): Uint8Array {
  const parts: Uint8Array[] = [];
  write(value, parts);
  return concatBytes(parts);
}

function write(value: Plain, parts: Uint8Array[]): void {
  if (value === null) parts.push(Uint8Array.of(NULL));
  else if (typeof value === "boolean") parts.push(Uint8Array.of(value ? TRUE : FALSE));
  else if (typeof value === "number" || value instanceof ExactNumber) parts.push(numberBytes(value));
  else if (typeof value === "string") {
    const bytes = utf8Encode(value);
    parts.push(head(STRING, bytes.length), bytes);
  } else if (Array.isArray(value)) {
    parts.push(head(LIST, value.length));
    for (const item of value as readonly Plain[]) write(item, parts);
  } else {
    const entries = Object.entries(value).sort(([left], [right]) => compareBytes(utf8Encode(left), utf8Encode(right)));
    parts.push(head(MAP, entries.length));
    for (const entry of entries) for (const item of entry) write(item, parts);
  }
}

/** Whole numbers are written as integers, because Go refuses to read a float into an integer. */
function numberBytes(value: number | ExactNumber): Uint8Array {
  if (value instanceof ExactNumber || Number.isSafeInteger(value))
    return tagged(INT64, 8, (view) => view.setBigInt64(1, BigInt(value.toString())));
  return tagged(FLOAT64, 8, (view) => view.setFloat64(1, value));
}

function head({ short, shortMax, for16Bits }: Heads, length: number): Uint8Array {
  if (length < shortMax) return Uint8Array.of(short + length);
  if (length <= 0xffff) return tagged(for16Bits, 2, (view) => view.setUint16(1, length));
  return tagged(for16Bits + 1, 4, (view) => view.setUint32(1, length));
}

function tagged(tag: number, sizeBytes: number, fill: (view: DataView) => void): Uint8Array {
  const bytes = new Uint8Array(1 + sizeBytes);
  bytes[0] = tag;
  fill(new DataView(bytes.buffer));
  return bytes;
}
