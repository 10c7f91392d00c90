import { crc32c } from "./crc32c.ts";
import { compiledMemory } from "./crc32c-memory.ts";
import { code, get, i32, load128, op, set, store128, wasmModule, whileLoop } from "./wasm.ts";

export type Checksum = (bytes: Uint8Array, seed: number, start: number) => number;

/**
 * The polynomial x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of that of CRC-32C, and it remains one if all
 * exponents are multiplied by 64. A byte can therefore be cleared without changing the checksum, if it is XORed into
 * the five later bytes at these distances. This is called folding, and it needs no tables.
 */
const DISTANCES = [144, 54, 39, 14, 0].map((exponent) => (209 - exponent) * 8);
const REACH_BYTES = Math.max(...DISTANCES);
const VECTOR_BYTES = 16;
/** Folding leaves this many bytes, whose checksum is then computed with tables. */
const TAIL_BYTES = Math.ceil(REACH_BYTES / VECTOR_BYTES) * VECTOR_BYTES;
const FOLDED_BYTES_MIN = 2048;
/** Longer inputs are processed in parts, which fit into the processor's cache. */
const PART_BYTES = 96 * 1024;

/** The memory holds zeros, the bytes to fold, further zeros, and the tail. */
const BODY_AT = TAIL_BYTES;
const TAIL_AT = BODY_AT + PART_BYTES + TAIL_BYTES;
const PAGES = 2;

/** Returns a function like `crc32c` that is several times as fast for long inputs, where WebAssembly is available. */
export function bulkCrc32c(): Checksum {
  let ofPart: PartChecksum | undefined;
  return (bytes, seed, start) => {
    let crc = seed;
    let at = start;
    while (bytes.length - at >= FOLDED_BYTES_MIN) {
      const length = Math.min(bytes.length - at, PART_BYTES) & -VECTOR_BYTES;
      ofPart ??= foldingChecksum() ?? crc32c;
      crc = ofPart(bytes.subarray(at, at + length), crc);
      at += length;
    }
    return crc32c(bytes, crc, at);
  };
}

type PartChecksum = (part: Uint8Array, seed: number) => number;
type Fold = (target: number, source: number, targetEnd: number) => number;

function foldingChecksum(): PartChecksum | undefined {
  const compiled = compileFold();
  if (compiled === undefined) return undefined;
  const { buffer, fold } = compiled;
  const [bytes, view] = [new Uint8Array(buffer), new DataView(buffer)];
  const tail = bytes.subarray(TAIL_AT, TAIL_AT + TAIL_BYTES);
  const tables = compiledMemory(TAIL_BYTES);
  return (part, seed) => {
    const bodyEnd = BODY_AT + part.length - TAIL_BYTES;
    bytes.set(part, BODY_AT);
    // The bytes of the tail are not folded themselves, so zeros must take their place.
    bytes.copyWithin(TAIL_AT, bodyEnd, bodyEnd + TAIL_BYTES).fill(0, bodyEnd, bodyEnd + TAIL_BYTES);
    // With the seed in the data, the checksum starts from zero, and stays zero over the cleared bytes.
    view.setInt32(BODY_AT, view.getInt32(BODY_AT, true) ^ ~seed, true);
    fold(BODY_AT, BODY_AT - REACH_BYTES, bodyEnd);
    fold(TAIL_AT, bodyEnd - REACH_BYTES, TAIL_AT + TAIL_BYTES);
    tables.bytes.set(tail);
    return tables.crc32c(~0, 0, TAIL_BYTES);
  };
}

function compileFold(): { readonly buffer: ArrayBuffer; readonly fold: Fold } | undefined {
  try {
    const memory = new WebAssembly.Memory({ initial: PAGES });
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(foldModule()), { host: { memory } });
    return { buffer: memory.buffer, fold: exports["fold"] as Fold };
  } catch {
    return undefined;
  }
}

/** Builds a function that XORs five earlier bytes into each target byte. `source` is the address of the farthest one. */
function foldModule(): Uint8Array<ArrayBuffer> {
  const [target, source, targetEnd] = [0, 1, 2];
  const earlier = DISTANCES.map((distance) => code(get(source), load128(REACH_BYTES - distance), op.v128Xor));
  const step = code(get(target), get(target), load128(0), ...earlier, store128(0));
  const advance = [target, source].map((local) => code(get(local), i32(VECTOR_BYTES), op.i32Add, set(local)));
  const loop = whileLoop(code(get(target), get(targetEnd), op.i32Less), code(step, ...advance));
  return wasmModule({ name: "fold", parameters: 3, locals: [], body: code(loop, get(target)) });
}
