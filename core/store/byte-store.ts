import { assert } from "#core/base";

const UNIT_BYTES = 32;
const CHUNK_UNITS = 4096;
const CHUNK_BYTES = UNIT_BYTES * CHUNK_UNITS;
const LENGTH_BYTES = 3;
/** A free piece is split to hold a smaller record only if the piece is at most this many units too large. */
const SPLIT_UNITS_MAX = 64;

/** The maximum length of a record in a `ByteStore`. */
export const RECORD_BYTES_MAX = CHUNK_BYTES - LENGTH_BYTES;

/** The records as they were when the view was taken. */
export interface FrozenBytes {
  get(address: number): Uint8Array;
}

/**
 * Stores short records of any length in large chunks of memory. A separate typed array for each record would need more
 * memory than the record itself, and would slow down the garbage collector. An address is the number of a 32-byte unit,
 * and address 0 stands for no record.
 */
export class ByteStore {
  #chunks: Uint8Array[] = [];
  readonly #epochs: number[] = [];
  #epoch = 0;
  /** Free pieces, by their length in units. */
  readonly #free: (number[] | undefined)[] = [];
  #returned: number[] = [];
  /** The records that were freed before the last call of `recycle`. */
  #earlier: number[] = [];
  /** The first unit after all records. Unit 0 stays empty, so that no record has the address 0. */
  #end = 1;

  /** Stores a copy of `bytes` and returns its address. An empty record is not stored and has the address 0. */
  put(bytes: Uint8Array): number {
    if (bytes.length === 0) return 0;
    assert(bytes.length <= RECORD_BYTES_MAX, "a record fits into a chunk");
    const address = this.#take(unitsOf(bytes.length));
    const chunk = this.#writable(Math.floor(address / CHUNK_UNITS));
    const at = (address % CHUNK_UNITS) * UNIT_BYTES;
    chunk[at] = bytes.length & 255;
    chunk[at + 1] = (bytes.length >>> 8) & 255;
    chunk[at + 2] = bytes.length >>> 16;
    chunk.set(bytes, at + LENGTH_BYTES);
    return address;
  }

  /** Returns the record at an address. It is valid until the next write. */
  get(address: number): Uint8Array {
    return recordIn(this.#chunks, address);
  }

  /** Frees a record. Its memory is used again only after `recycle` was called twice. */
  free(address: number): void {
    if (address !== 0) this.#returned.push(address);
  }

  recycle(): void {
    if (this.#returned.length + this.#earlier.length === 0) return;
    for (const address of this.#earlier) this.#keepFree(address, unitsOf(this.get(address).length));
    this.#earlier = this.#returned;
    this.#returned = [];
  }

  freeze(): FrozenBytes {
    const chunks = this.#chunks.slice();
    this.#epoch++;
    return { get: (address) => recordIn(chunks, address) };
  }

  #take(units: number): number {
    const exact = this.#free[units]?.pop();
    if (exact !== undefined) return exact;
    for (let larger = units + 1; larger <= Math.min(units + SPLIT_UNITS_MAX, CHUNK_UNITS); larger++) {
      const found = this.#free[larger]?.pop();
      if (found === undefined) continue;
      this.#keepFree(found + units, larger - units);
      return found;
    }
    return this.#append(units);
  }

  /** Takes units at the end. A record must lie within one chunk. */
  #append(units: number): number {
    const left = CHUNK_UNITS - (this.#end % CHUNK_UNITS);
    if (left < units) {
      this.#keepFree(this.#end, left);
      this.#end += left;
    }
    const address = this.#end;
    this.#end += units;
    if (this.#chunks.length * CHUNK_UNITS < this.#end) {
      this.#chunks.push(new Uint8Array(CHUNK_BYTES));
      this.#epochs.push(this.#epoch);
    }
    return address;
  }

  #keepFree(address: number, units: number): void {
    (this.#free[units] ??= []).push(address);
  }

  /** Returns a chunk for writing. If a frozen view still reads the chunk, it is copied first. */
  #writable(at: number): Uint8Array {
    const chunk = this.#chunks[at] as Uint8Array;
    if (this.#epochs[at] === this.#epoch) return chunk;
    const copy = chunk.slice();
    this.#chunks[at] = copy;
    this.#epochs[at] = this.#epoch;
    return copy;
  }
}

function unitsOf(length: number): number {
  return Math.ceil((length + LENGTH_BYTES) / UNIT_BYTES);
}

const NOTHING = new Uint8Array(0);

function recordIn(chunks: readonly Uint8Array[], address: number): Uint8Array {
  if (address === 0) return NOTHING;
  const chunk = chunks[Math.floor(address / CHUNK_UNITS)] as Uint8Array;
  const at = (address % CHUNK_UNITS) * UNIT_BYTES;
  const length = (chunk[at] as number) | ((chunk[at + 1] as number) << 8) | ((chunk[at + 2] as number) << 16);
  return chunk.subarray(at + LENGTH_BYTES, at + LENGTH_BYTES + length);
}
