/**
 * A patch turns a record into another one of the same length. It is a series of runs. Each run consists of the number
 * of bytes to skip, the number of bytes to replace, and those bytes.
 */

const RUN_HEAD_BYTES = 2;
const COUNT_MAX = 255;

/**
 * Writes the patch from the record at `baseAt` in `memory` to `wanted`, and returns its length. Returns -1 as soon as
 * the patch would be longer than `lengthMax`.
 */
export function writePatch(
  patch: Uint8Array,
  lengthMax: number,
  memory: Uint8Array,
  baseAt: number,
  wanted: Uint8Array,
): number {
  let length = 0;
  let head = -1;
  let skipped = 0;
  for (let at = 0; at < wanted.length; at++) {
    const byte = wanted[at] as number;
    if (byte === memory[baseAt + at] && skipped < COUNT_MAX) {
      skipped++;
      continue;
    }
    if (length + RUN_HEAD_BYTES >= lengthMax) return -1;
    if (head < 0 || skipped > 0 || patch[head + 1] === COUNT_MAX) {
      head = length;
      patch[length++] = skipped;
      patch[length++] = 0;
      skipped = 0;
    }
    patch[head + 1] = (patch[head + 1] as number) + 1;
    patch[length++] = byte;
  }
  return length;
}

/** Applies the patch between `from` and `end` in `memory` to `record`. A damaged patch cannot write outside it. */
export function applyPatch(record: Uint8Array, memory: Uint8Array, from: number, end: number): void {
  let target = 0;
  for (let at = from; at + 1 < end; ) {
    target += memory[at++] as number;
    for (let left = memory[at++] as number; left > 0 && at < end; left--) record[target++] = memory[at++] as number;
  }
}
