import { assert } from "#core/base";
import type { ByteReader, ByteWriter } from "#core/wire";
import { applyPatch, writePatch } from "./patch.ts";

const UNIT_BYTES = 8;
const CHUNK_SHIFT = 14;
const CHUNK_UNITS = 1 << CHUNK_SHIFT;
const CHUNK_BYTES = UNIT_BYTES * CHUNK_UNITS;
/** A record begins with 20 bits for the length of its content and 4 bits for its kind. */
const HEAD_BYTES = 3;
/** The size of the field after the head. It holds the reference count of a base, or the address of a patch's base. */
const LINK_BYTES = 4;
const [WHOLE, BASE, PATCH] = [0, 1, 2];
/** A free piece is split to hold a smaller record only if the piece is at most this many units too large. */
const SPLIT_UNITS_MAX = 128;
/** A record is stored as a patch only if the patch is at most this fraction of the record's length. */
const PATCH_SHARE = 0.5;

/** The maximum length of a record in a `ByteStore`. */
export const RECORD_BYTES_MAX = CHUNK_BYTES - HEAD_BYTES;
/** The maximum length of a base or a patch. Longer records are always stored whole. */
export const BASE_BYTES_MAX = 4096;

const NOTHING = new Uint8Array(0);

/** Reads the records of a `ByteStore`. A frozen view has the records as they were when it was taken. */
export class FrozenBytes {
  protected readonly chunks: Uint8Array[];

  constructor(chunks: Uint8Array[]) {
    this.chunks = chunks;
  }

  /** Returns the record at an address. The returned bytes are valid only until the next write. */
  get(address: number): Uint8Array {
    if (address === 0) return NOTHING;
    if (this.kindOf(address) !== PATCH) return this.#content(address);
    const record = this.#content(this.linkOf(address)).slice();
    const from = offsetOf(address) + HEAD_BYTES + LINK_BYTES;
    applyPatch(record, this.chunkOf(address), from, from + this.lengthOf(address));
    return record;
  }

  /** Returns the length of a record as `get` would return it. */
  sizeOf(address: number): number {
    if (address === 0) return 0;
    return this.lengthOf(this.kindOf(address) === PATCH ? this.linkOf(address) : address);
  }

  /** Returns the address of the base that a record shares with others, or 0 if it stands alone. */
  baseOf(address: number): number {
    const kind = address === 0 ? WHOLE : this.kindOf(address);
    if (kind === WHOLE) return 0;
    return kind === PATCH ? this.linkOf(address) : this.linkOf(address) > 1 ? address : 0;
  }

  /** Writes the length and the bytes of a record's patch. The patch is empty if the record is the base itself. */
  writePatchOf(address: number, writer: ByteWriter): void {
    const length = this.kindOf(address) === PATCH ? this.lengthOf(address) : 0;
    writer.uint(length);
    writer.range(this.chunkOf(address), offsetOf(address) + HEAD_BYTES + LINK_BYTES, length);
  }

  protected chunkOf(address: number): Uint8Array {
    return this.chunks[address >> CHUNK_SHIFT] as Uint8Array;
  }

  protected kindOf(address: number): number {
    return (this.chunkOf(address)[offsetOf(address) + 2] as number) >> 4;
  }

  protected lengthOf(address: number): number {
    return wordAt(this.chunkOf(address), offsetOf(address)) & 0xf_ffff;
  }

  protected linkOf(address: number): number {
    return wordAt(this.chunkOf(address), offsetOf(address) + HEAD_BYTES);
  }

  #content(address: number): Uint8Array {
    const from = offsetOf(address) + headBytesOf(this.kindOf(address));
    return this.chunkOf(address).subarray(from, from + this.lengthOf(address));
  }
}

/**
 * Stores short records of any length in large chunks of memory. A separate typed array for each record would need more
 * memory than the record itself, and would slow down the garbage collector. An address is the number of an 8-byte unit,
 * and address 0 stands for no record.
 *
 * Records of the same length mostly differ only in a few times and scores. Such a record is stored as a patch to an
 * earlier one, its base (docs/decisions/0145-similar-records-are-patches.md).
 */
export class ByteStore extends FrozenBytes {
  readonly #epochs: number[] = [];
  #epoch = 0;
  /** Free pieces, by their length in units. */
  readonly #free: (number[] | undefined)[] = [];
  #returned: number[] = [];
  /** The records that were freed before the last call of `recycle`. */
  #earlier: number[] = [];
  /** The first unit after all records. Unit 0 stays empty, so that no record has the address 0. */
  #end = 1;
  /** The address of the newest base of each length. */
  readonly #bases = new Map<number, number>();
  readonly #patch = new Uint8Array(BASE_BYTES_MAX);

  constructor() {
    super([]);
  }

  /** Stores a copy of `bytes` and returns its address. An empty record is not stored and has the address 0. */
  put(bytes: Uint8Array): number {
    if (bytes.length === 0) return 0;
    assert(bytes.length <= RECORD_BYTES_MAX, "a record fits into a chunk");
    if (bytes.length > BASE_BYTES_MAX) return this.#write(WHOLE, 0, bytes, bytes.length);
    const base = this.#bases.get(bytes.length);
    if (base !== undefined) {
      const baseAt = offsetOf(base) + HEAD_BYTES + LINK_BYTES;
      const length = writePatch(this.#patch, bytes.length * PATCH_SHARE, this.chunkOf(base), baseAt, bytes);
      if (length >= 0) return this.#putPatch(base, this.#patch, length);
    }
    return this.#putPatch(this.putBase(bytes), NOTHING, 0);
  }

  /** Stores a base, which lives until the last record that is made from it is freed. */
  putBase(bytes: Uint8Array): number {
    const address = this.#write(BASE, 0, bytes, bytes.length);
    this.#bases.set(bytes.length, address);
    return address;
  }

  /** Stores the next `length` bytes of `reader` as a patch to a base, and returns the address of the record. */
  readPatch(base: number, reader: ByteReader, length: number): number {
    this.#countUses(base, 1);
    if (length === 0) return base;
    // Only a restore reads patches, and its store has no free pieces that are worth a search.
    const address = this.#begin(this.#append(unitsOf(PATCH, length)), PATCH, base, length);
    reader.copyTo(this.chunkOf(address), offsetOf(address) + HEAD_BYTES + LINK_BYTES, length);
    return address;
  }

  /** Frees a record. Its memory is used again only after `recycle` was called twice. */
  free(address: number): void {
    if (address === 0) return;
    const kind = this.kindOf(address);
    if (kind === BASE && this.#countUses(address, -1) > 0) return;
    if (kind === BASE && this.#bases.get(this.lengthOf(address)) === address)
      this.#bases.delete(this.lengthOf(address));
    if (kind === PATCH) this.free(this.linkOf(address));
    this.#returned.push(address);
  }

  recycle(): void {
    if (this.#returned.length + this.#earlier.length === 0) return;
    for (const address of this.#earlier) this.#keepFree(address, unitsOf(this.kindOf(address), this.lengthOf(address)));
    this.#earlier = this.#returned;
    this.#returned = [];
  }

  freeze(): FrozenBytes {
    this.#epoch++;
    return new FrozenBytes(this.chunks.slice());
  }

  #putPatch(base: number, patch: Uint8Array, length: number): number {
    this.#countUses(base, 1);
    return length === 0 ? base : this.#write(PATCH, base, patch, length);
  }

  #countUses(base: number, change: 1 | -1): number {
    const uses = this.linkOf(base) + change;
    setWord(this.#writable(base), offsetOf(base) + HEAD_BYTES, uses);
    return uses;
  }

  /** Writes the head of a record, and returns its address. */
  #begin(address: number, kind: number, link: number, length: number): number {
    const chunk = this.#writable(address);
    setWord(chunk, offsetOf(address), length | (kind << 20));
    if (kind !== WHOLE) setWord(chunk, offsetOf(address) + HEAD_BYTES, link);
    return address;
  }

  #write(kind: number, link: number, content: Uint8Array, length: number): number {
    const address = this.#begin(this.#take(unitsOf(kind, length)), kind, link, length);
    const chunk = this.chunkOf(address);
    const from = offsetOf(address) + headBytesOf(kind);
    if (length === content.length) chunk.set(content, from);
    else for (let each = 0; each < length; each++) chunk[from + each] = content[each] as number;
    return address;
  }

  #take(units: number): number {
    const exact = this.#free[units]?.pop();
    if (exact !== undefined) return exact;
    const largest = Math.min(units + SPLIT_UNITS_MAX, this.#free.length - 1);
    for (let larger = units + 1; larger <= largest; larger++) {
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
    while (this.chunks.length * CHUNK_UNITS < this.#end) {
      this.chunks.push(new Uint8Array(CHUNK_BYTES));
      this.#epochs.push(this.#epoch);
    }
    return address;
  }

  #keepFree(address: number, units: number): void {
    (this.#free[units] ??= []).push(address);
  }

  /** Returns the chunk of an address for writing. If a frozen view still reads the chunk, it is copied first. */
  #writable(address: number): Uint8Array {
    const at = address >> CHUNK_SHIFT;
    if (this.#epochs[at] !== this.#epoch) {
      this.chunks[at] = this.chunkOf(address).slice();
      this.#epochs[at] = this.#epoch;
    }
    return this.chunkOf(address);
  }
}

function offsetOf(address: number): number {
  return (address & (CHUNK_UNITS - 1)) * UNIT_BYTES;
}

function headBytesOf(kind: number): number {
  return kind === WHOLE ? HEAD_BYTES : HEAD_BYTES + LINK_BYTES;
}

function unitsOf(kind: number, length: number): number {
  return Math.ceil((headBytesOf(kind) + length) / UNIT_BYTES);
}

function wordAt(chunk: Uint8Array, at: number): number {
  const low = (chunk[at] as number) | ((chunk[at + 1] as number) << 8);
  return low | ((chunk[at + 2] as number) << 16) | ((chunk[at + 3] as number) << 24);
}

function setWord(chunk: Uint8Array, at: number, word: number): void {
  chunk[at] = word;
  chunk[at + 1] = word >>> 8;
  chunk[at + 2] = word >>> 16;
  chunk[at + 3] = word >>> 24;
}
