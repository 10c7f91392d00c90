import { assert } from "#core/base";

/** The number of rows in a chunk. Copying a chunk on write moves at most 32 KiB. */
export const CHUNK_ROWS = 4096;
const SHIFT = 12;
const MASK = CHUNK_ROWS - 1;

type Cells = Float64Array | Int32Array | Uint8Array;

/** A frozen view of a column, with the values as they were when it was taken. */
export interface FrozenColumn {
  get(slot: number): number;
  /** Returns the values from a slot on. They must lie within one chunk. */
  range(slot: number, length: number): ArrayLike<number>;
}

/**
 * Numbers by slot, stored in chunks. `freeze` only copies references to the chunks; the first write to a chunk after
 * that copies the chunk. A reader that never yields to the event loop does not need `freeze`.
 */
export class Column {
  readonly #make: (length: number) => Cells;
  #chunks: Cells[] = [];
  #epochs: number[] = [];
  #epoch = 0;

  constructor(make: (length: number) => Cells) {
    this.#make = make;
  }

  static float64(): Column {
    return new Column((length) => new Float64Array(length));
  }

  static int32(): Column {
    return new Column((length) => new Int32Array(length));
  }

  static uint8(): Column {
    return new Column((length) => new Uint8Array(length));
  }

  get(slot: number): number {
    return (this.#chunks[slot >> SHIFT] as Cells)[slot & MASK] as number;
  }

  set(slot: number, value: number): void {
    this.#writable(slot >> SHIFT)[slot & MASK] = value;
  }

  /** Sets the values from a slot on. */
  setRange(slot: number, values: Cells): void {
    for (let done = 0; done < values.length; ) {
      const at = (slot + done) & MASK;
      const part = values.subarray(done, done + CHUNK_ROWS - at);
      this.#writable((slot + done) >> SHIFT).set(part, at);
      done += part.length;
    }
  }

  add(slot: number, delta: number): void {
    const chunk = this.#writable(slot >> SHIFT);
    chunk[slot & MASK] = (chunk[slot & MASK] as number) + delta;
  }

  /** Makes room for all slots below `count`. */
  reserve(count: number): void {
    while (this.#chunks.length * CHUNK_ROWS < count) {
      this.#chunks.push(this.#make(CHUNK_ROWS));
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

  #writable(at: number): Cells {
    return this.#epochs[at] === this.#epoch ? (this.#chunks[at] as Cells) : this.#copied(at);
  }

  /** Copies a chunk because a frozen view still reads it. */
  #copied(at: number): Cells {
    const chunk = this.#chunks[at];
    assert(chunk !== undefined, () => `column: chunk ${at} is not reserved`);
    const copy = chunk.slice();
    this.#chunks[at] = copy;
    this.#epochs[at] = this.#epoch;
    return copy;
  }
}
