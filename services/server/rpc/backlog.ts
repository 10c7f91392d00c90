import { beyond } from "./memory.ts";
import { type MemoryPort, sizeOf } from "./message-reader.ts";

/** A backlog of this size needs no quota, so that floods of others cannot end the stream of an ordinary node. */
const INCLUDED_BYTES = 16 * 1024;
const FULL_BYTES = 64 * 1024;
/** Waiting pieces are joined up to this size, because each piece takes memory apart from its bytes. */
const JOINED_BYTES_MAX = 1024;

/** The bytes of a stream that have arrived and are not divided into messages yet. */
export class Backlog {
  #memory: MemoryPort | undefined;
  #pieces: Buffer[] = [];
  #offset = 0;
  #bytes = 0;
  #chargedBytes = 0;

  /** Without a quota, only the flow control of the stream limits the backlog. */
  constructor(memory: MemoryPort | undefined) {
    this.#memory = memory && beyond(INCLUDED_BYTES, memory);
  }

  /** Stops using the quota. */
  exempt(): void {
    this.#releaseAll();
    this.#memory = undefined;
  }

  /** The number of bytes that `take` can return at once. It is 0 only if the backlog is empty. */
  get nextBytes(): number {
    return (this.#pieces[0]?.length ?? 0) - this.#offset;
  }

  get isFull(): boolean {
    return this.#bytes >= FULL_BYTES;
  }

  add(piece: Buffer): void {
    this.#pieces.push(piece);
    this.#bytes += sizeOf(piece);
  }

  /**
   * Prepares the last piece for waiting, and returns false if that exceeds the quota. The piece is copied, because it
   * would keep a whole network packet in memory.
   */
  keep(): boolean {
    if (this.#pieces.length === 0) return true;
    const lastTwo = this.#pieces.slice(-2);
    this.#replaceWithCopy(lengthOf(lastTwo) <= JOINED_BYTES_MAX ? lastTwo : lastTwo.slice(-1));
    const more = Math.max(0, this.#bytes - this.#chargedBytes);
    if (this.#memory?.take(more) === false) return false;
    this.#chargedBytes += more;
    return true;
  }

  take(bytes: number): Buffer {
    const first = this.#pieces[0] as Buffer;
    const taken = first.subarray(this.#offset, this.#offset + bytes);
    this.#offset += taken.length;
    if (this.#offset < first.length) return taken;
    this.#pieces.shift();
    this.#offset = 0;
    this.#bytes -= sizeOf(first);
    if (this.#pieces.length === 0) this.clear();
    return taken;
  }

  clear(): void {
    this.#releaseAll();
    this.#pieces = [];
    this.#offset = this.#bytes = 0;
  }

  #replaceWithCopy(last: readonly Buffer[]): void {
    const copy = Buffer.allocUnsafeSlow(lengthOf(last));
    let at = 0;
    for (const piece of last) {
      at += piece.copy(copy, at);
      this.#bytes -= sizeOf(piece);
    }
    this.#pieces.length -= last.length;
    this.add(copy);
  }

  #releaseAll(): void {
    if (this.#chargedBytes > 0) this.#memory?.release(this.#chargedBytes);
    this.#chargedBytes = 0;
  }
}

function lengthOf(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}
