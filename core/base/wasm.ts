/**
 * Writes small WebAssembly modules. It supports only what Drover needs: functions of 32-bit integers with one imported
 * memory. Names follow chapter 5, "Binary Format", of the specification (https://www.w3.org/TR/wasm-core-2/).
 */

/** A value type is written as one of these codes. */
export const I32 = 0x7f;
export const I64 = 0x7e;

/** These instructions have no operand. */
export const op = {
  end: [0x0b],
  i32Less: [0x49],
  i32LessOrEqual: [0x4d],
  i32And: [0x71],
  i32Xor: [0x73],
  i32Add: [0x6a],
  i32Shl: [0x74],
  i32Shr: [0x76],
  i32Wrap: [0xa7],
  i64Shr: [0x88],
  i32Eqz: [0x45],
  v128Xor: [0xfd, 0x51],
} as const;

export type Code = readonly number[];

/** Joins pieces of code. */
export const code = (...parts: readonly Code[]): Code => parts.flat();

/** Encodes an unsigned number as LEB128. */
function unsigned(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** Encodes a signed number as LEB128. */
function signed(value: number): Code {
  return value >= -0x40 && value < 0x40 ? [value & 0x7f] : [(value & 0x7f) | 0x80, ...signed(value >> 7)];
}

export const i32 = (value: number): Code => [0x41, ...signed(value)];
export const i64 = (value: number): Code => [0x42, ...signed(value)];
export const get = (local: number): Code => [0x20, ...unsigned(local)];
export const set = (local: number): Code => [0x21, ...unsigned(local)];
export const tee = (local: number): Code => [0x22, ...unsigned(local)];

/** Load instructions take the address from the stack and add `offset`. The address need not be aligned. */
export const load32 = (offset: number): Code => [0x28, 0, ...unsigned(offset)];
export const load64 = (offset: number): Code => [0x29, 0, ...unsigned(offset)];
export const load8 = (offset: number): Code => [0x2d, 0, ...unsigned(offset)];
export const load128 = (offset: number): Code => [0xfd, 0x00, 0, ...unsigned(offset)];
/** Takes an address and then a vector from the stack. */
export const store128 = (offset: number): Code => [0xfd, 0x0b, 0, ...unsigned(offset)];

/** Repeats `body` as long as `condition` leaves a value other than 0 on the stack. */
export function whileLoop(condition: Code, body: Code): Code {
  const [block, loop, branch, branchIf, empty] = [0x02, 0x03, 0x0c, 0x0d, 0x40];
  const leave = code(condition, op.i32Eqz, [branchIf, 1]);
  return code([block, empty, loop, empty], leave, body, [branch, 0], op.end, op.end);
}

export interface WasmFunction {
  readonly name: string;
  /** The function has this many parameters. They and the result are of type I32. */
  readonly parameters: number;
  /** Lists the types of the local variables. Their numbers continue after those of the parameters. */
  readonly locals: Code;
  readonly body: Code;
}

const MAGIC = [0x00, 0x61, 0x73, 0x6d];
const VERSION = [0x01, 0x00, 0x00, 0x00];
const FUNCTION_TYPE = 0x60;

/** Builds a module that exports one function. The module imports its memory, of at least one page, as `host.memory`. */
export function wasmModule({ name, parameters, locals, body }: WasmFunction): Uint8Array<ArrayBuffer> {
  const [asFunction, asMemory, withoutMaximum] = [0x00, 0x02, 0x00];
  const type = code([FUNCTION_TYPE], vector(Array.from({ length: parameters }, () => [I32])), vector([[I32]]));
  const memory = code(text("host"), text("memory"), [asMemory, withoutMaximum], unsigned(1));
  const declared = vector(locals.map((local) => code(unsigned(1), [local])));
  const whole = code(declared, body, op.end);
  return new Uint8Array(
    code(
      MAGIC,
      VERSION,
      section(1, [type]),
      section(2, [memory]),
      section(3, [unsigned(0)]),
      section(7, [code(text(name), [asFunction], unsigned(0))]),
      section(10, [code(unsigned(whole.length), whole)]),
    ),
  );
}

/** Writes a section. The section ids are: 1 types, 2 imports, 3 functions, 7 exports, 10 code. */
function section(id: number, items: readonly Code[]): Code {
  const content = vector(items);
  return code([id], unsigned(content.length), content);
}

function vector(items: readonly Code[]): Code {
  return code(unsigned(items.length), ...items);
}

/** Writes a name, which must be ASCII. */
function text(name: string): Code {
  return [...unsigned(name.length), ...Array.from(name, (character) => character.charCodeAt(0))];
}
