import { crc32c, crc32cTables } from "./crc32c.ts";
import {
  type Code,
  code,
  get,
  I64,
  i32,
  i64,
  load32,
  load64,
  load8,
  op,
  set,
  tee,
  wasmModule,
  whileLoop,
} from "./wasm.ts";

/** A block of memory whose checksums are computed again and again. */
export interface ChecksumMemory {
  readonly bytes: Uint8Array;
  /** Gives the same result as `crc32c(bytes, seed, start, end)`. */
  readonly crc32c: (seed: number, start: number, end: number) => number;
}

/** Wraps ordinary memory. Use this for small blocks, and for blocks that are created and dropped often. */
export function plainMemory(bytes: Uint8Array): ChecksumMemory {
  return { bytes, crc32c: (seed, start, end) => crc32c(bytes, seed, start, end) };
}

const PAGE_BYTES = 65_536;
const SLICES = 16;
const TABLE_BYTES = 1024;
const TABLES_BYTES = SLICES * TABLE_BYTES;

/**
 * Allocates memory whose checksums are computed by WebAssembly, two to three times as fast as by JavaScript. Where
 * WebAssembly is missing or forbidden, the memory is plain. Each compiled block reserves gigabytes of address space, so
 * use this only for a few long-lived blocks.
 */
export function compiledMemory(length: number): ChecksumMemory {
  try {
    const memory = new WebAssembly.Memory({ initial: Math.ceil((TABLES_BYTES + length) / PAGE_BYTES) });
    for (const [slice, table] of crc32cTables.entries())
      new Int32Array(memory.buffer, slice * TABLE_BYTES, table.length).set(table);
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(crc32cModule()), { host: { memory } });
    const run = exports["crc32c"] as (seed: number, start: number, end: number) => number;
    const bytes = new Uint8Array(memory.buffer, TABLES_BYTES, length);
    return { bytes, crc32c: (seed, start, end) => run(seed, TABLES_BYTES + start, TABLES_BYTES + end) >>> 0 };
  } catch {
    return plainMemory(new Uint8Array(length));
  }
}

/** These numbers identify the parameters and local variables of the compiled function. */
const CRC = 0;
const AT = 1;
const END = 2;
const LOW = 3;
const HIGH = 4;

/**
 * Builds the function `crc32c(seed, start, end)`. It implements the algorithm of crc32c.ts, but `start` and `end` are
 * memory addresses. The tables are stored consecutively from address 0.
 */
function crc32cModule(): Uint8Array<ArrayBuffer> {
  const invert = code(get(CRC), i32(-1), op.i32Xor);
  const steps = whileLoop(hasBytes(SLICES), step());
  const rest = whileLoop(hasBytes(1), oneByte());
  const body = code(invert, set(CRC), steps, rest, invert);
  return wasmModule({ name: "crc32c", parameters: 3, locals: [I64, I64], body });
}

function hasBytes(count: number): Code {
  return code(get(AT), i32(count), op.i32Add, get(END), op.i32LessOrEqual);
}

/**
 * Processes sixteen bytes. The look-ups that do not depend on the previous checksum come first, so that the processor
 * can begin them before that checksum is ready.
 */
function step(): Code {
  const independent = Array.from({ length: SLICES - 4 }, (_, offset) => lookUpData(offset + 4));
  const dependent = Array.from({ length: 4 }, (_, byte) => lookUp(SLICES - 1 - byte, byteOfCrc(byte)));
  return code(
    code(get(AT), load64(0), tee(LOW), op.i32Wrap, get(CRC), op.i32Xor, set(CRC)),
    code(get(AT), load64(8), set(HIGH)),
    code(xorAll(independent), xorAll(dependent), op.i32Xor, set(CRC)),
    advance(SLICES),
  );
}

function oneByte(): Code {
  const index = code(get(CRC), get(AT), load8(0), op.i32Xor, lowByteTimesFour);
  const shifted = code(get(CRC), i32(8), op.i32Shr);
  return code(lookUp(0, index), shifted, op.i32Xor, set(CRC), advance(1));
}

function advance(bytes: number): Code {
  return code(get(AT), i32(bytes), op.i32Add, set(AT));
}

/** Reads a table entry. `place` is the offset of the entry in bytes, which is four times its index. */
function lookUp(slice: number, place: Code): Code {
  return code(place, load32(slice * TABLE_BYTES));
}

/** Looks up the table entry for one byte of the step. `byte` is between 4 and 15. */
function lookUpData(byte: number): Code {
  const word = byte < 8 ? LOW : HIGH;
  const place = byte % 8 === 0 ? code(get(word), op.i32Wrap, lowByteTimesFour) : shiftedByte(word, byte % 8);
  return lookUp(SLICES - 1 - byte, place);
}

const lowByteTimesFour = code(i32(0xff), op.i32And, i32(2), op.i32Shl);

/** Extracts a byte of a word, multiplied by four: it shifts the byte to bits 2 to 9 and masks the rest. */
function shiftedByte(word: number, byte: number): Code {
  return code(get(word), i64(8 * byte - 2), op.i64Shr, op.i32Wrap, i32(0x3fc), op.i32And);
}

function byteOfCrc(byte: number): Code {
  if (byte === 0) return code(get(CRC), lowByteTimesFour);
  return code(get(CRC), i32(8 * byte - 2), op.i32Shr, i32(0x3fc), op.i32And);
}

/** XORs the values as a balanced tree. In a chain, each operation would have to wait for the one before. */
function xorAll(values: readonly Code[]): Code {
  if (values.length === 1) return values[0] as Code;
  const middle = values.length >> 1;
  return code(xorAll(values.slice(0, middle)), xorAll(values.slice(middle)), op.i32Xor);
}
