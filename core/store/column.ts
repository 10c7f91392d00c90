import { assert } from "#core/base";

/** The number of rows in a chunk. Copying a chunk on write moves at most 32 KiB. */
export const CHUNK_ROWS = 4096;
const SHIFT = 12;
const MASK = CHUNK_ROWS - 1;

type Cells = Uint8Array | Uint16Array | Int32Array | Float64Array;
/** The number of bytes that a cell needs. Zero needs none. */
type Width = 0 | 1 | 2 | 4 | 8;

const cellsOfWidth = { 0: Uint8Array, 1: Uint8Array, 2: Uint16Array, 4: Int32Array, 8: Float64Array } as const;
/** All chunks that have only ever held zeros share this one. */
const ZEROS = new Uint8Array(CHUNK_ROWS);

/** A frozen view of a column, with the values as they were when it was taken. */
export interface FrozenColumn {
  get(slot: number): number;
  /** Returns the values from a slot on. They must lie within one chunk. */
  range(slot: number, length: number): ArrayLike<number>;
}

/**
 * Numbers by slot, stored in chunks. `freeze` only copies references to the chunks; the first write to a chunk after
 * that copies the chunk. A reader that never yields to the event loop does not need `freeze`.
 *
 * A column can hold any number, but the cells of a chunk are only as wide as its values have needed so far.
 */
export class Column {
  readonly #chunks: Cells[] = [];
  readonly #widths: Width[] = [];
  readonly #epochs: number[] = [];
  #epoch = 0;

  get(slot: number): number {
    return (this.#chunks[slot >> SHIFT] as Cells)[slot & MASK] as number;
  }

  set(slot: number, value: number): void {
    this.#writable(slot >> SHIFT, widthOf(value))[slot & MASK] = value;
  }

  /** Sets the values from a slot on. */
  setRange(slot: number, values: Cells): void {
    for (let done = 0; done < values.length; ) {
      const at = (slot + done) & MASK;
      const part = values.subarray(done, done + CHUNK_ROWS - at);
      this.#writable((slot + done) >> SHIFT, widthOfAll(part)).set(part, at);
      done += part.length;
    }
  }

  /** Makes room for all slots below `count`. */
  reserve(count: number): void {
    while (this.#chunks.length * CHUNK_ROWS < count) {
      this.#chunks.push(ZEROS);
      this.#widths.push(0);
      this.#epochs.push(this.#epoch);
    }
  }

  freeze(): FrozenColumn {
    const chunks = this.#chunks.slice();
    this.#epoch++;
    return {
      get: (slot) => (chunks[slot >> SHIFT] as Cells)[slot & MASK] as number,
      range: (slot, length) => (chunks[slot >> SHIFT] as Cells).subarray(slot & MASK, (slot & MASK) + length),
    };
  }

  /** Returns a chunk to which values of this width may be written. That is `ZEROS` only if the values are zeros. */
  #writable(at: number, width: Width): Cells {
    const known = this.#widths[at] as Width;
    if (width <= known && (this.#epochs[at] === this.#epoch || known === 0)) return this.#chunks[at] as Cells;
    return this.#copied(at, width > known ? width : known);
  }

  /** Copies a chunk because its cells are too narrow, or because a frozen view still reads it. */
  #copied(at: number, width: Width): Cells {
    const chunk = this.#chunks[at];
    assert(chunk !== undefined, () => `column: chunk ${at} is not reserved`);
    const copy = chunk === ZEROS ? new cellsOfWidth[width](CHUNK_ROWS) : new cellsOfWidth[width](chunk);
    this.#chunks[at] = copy;
    this.#widths[at] = width;
    this.#epochs[at] = this.#epoch;
    return copy;
  }
}

function widthOf(value: number): Width {
  if (value !== (value | 0)) return 8;
  if (value >>> 16 !== 0) return 4;
  return value > 0xff ? 2 : value > 0 ? 1 : 0;
}

function widthOfAll(values: Cells): Width {
  let bits = 0;
  for (let at = 0; at < values.length; at++) {
    const value = values[at] as number;
    if (value !== (value | 0)) return 8;
    bits |= value;
  }
  return widthOf(bits);
}
