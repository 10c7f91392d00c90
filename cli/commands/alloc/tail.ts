import type { Context, Flag } from "#cli/shell";

const DEFAULT_TAIL_LINES = 10;
const BYTES_PER_LINE = 120;

export const tailFlags: readonly Flag[] = [
  { name: "tail", type: "bool", help: "Shows only the end." },
  { name: "c", type: "int", value: "bytes", help: "With -tail: the number of bytes to show." },
  { name: "n", type: "int", value: "lines", help: "With -tail: the number of lines to show." },
];

export function tailOf({ flags }: Context): { bytes: number; lines: number | undefined } | undefined {
  if (!flags.bool("tail")) return undefined;
  const bytes = flags.int("c");
  if (bytes !== undefined) return { bytes, lines: undefined };
  const lines = flags.int("n") ?? DEFAULT_TAIL_LINES;
  return { bytes: lines * BYTES_PER_LINE, lines };
}

/**
 * Forwards the output of a task. If `lines` is set, only the last `lines` lines of the existing output are forwarded.
 */
export class Tail {
  readonly #lines: number | undefined;
  readonly #follows: boolean;
  readonly #write: (bytes: Uint8Array) => void;
  #held: Uint8Array[] = [];
  #isHolding: boolean;

  constructor(lines: number | undefined, follows: boolean, write: (bytes: Uint8Array) => void) {
    this.#lines = lines;
    this.#follows = follows;
    this.#write = write;
    this.#isHolding = lines !== undefined;
  }

  push(bytes: Uint8Array): void {
    if (!this.#isHolding) return this.#write(bytes);
    this.#held.push(bytes);
    if (this.#follows) this.finish();
  }

  finish(): void {
    if (!this.#isHolding || this.#lines === undefined) return;
    this.#isHolding = false;
    const all = Buffer.concat(this.#held);
    this.#held = [];
    let at = all.length;
    if (at > 0 && all[at - 1] === 0x0a) at--;
    for (let left = this.#lines; left > 0 && at > 0; left--) at = all.lastIndexOf(0x0a, at - 1);
    if (all.length > 0) this.#write(all.subarray(at === -1 ? 0 : at + (all[at] === 0x0a ? 1 : 0)));
  }
}
