import { beyond } from "./memory.ts";
import { type MemoryPort, sizeOf } from "./message-reader.ts";

/** A backlog of this size needs no quota, so that floods of others cannot end the stream of an ordinary node. */
const INCLUDED_BYTES = 16 * 1024;
const FULL_BYTES = 64 * 1024;
/** Node.js and the window of HTTP/2 let about this much more arrive after a stream has been paused. */
const AFTER_PAUSE_BYTES = 96 * 1024;

/** The bytes of a stream that have arrived and are not divided into messages yet. */
export class Backlog {
  readonly #memory: MemoryPort;
  /** If this is set, only the flow control of the stream limits the backlog. */
  isExempt = false;
  #pieces: Buffer[] = [];
  #offset = 0;
  #bytes = 0;
  #chargedBytes = 0;

  constructor(memory: MemoryPort) {
    this.#memory = beyond(INCLUDED_BYTES, memory);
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
    const last = this.#pieces.pop();
    if (!last) return true;
    const copy = Buffer.allocUnsafeSlow(last.length);
    last.copy(copy);
    this.#pieces.push(copy);
    if (this.isExempt) return true;
    const more = Math.max(0, this.#bytes + (this.isFull ? AFTER_PAUSE_BYTES : 0) - this.#chargedBytes);
    if (!this.#memory.take(more)) return false;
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
    if (this.#chargedBytes > 0) this.#memory.release(this.#chargedBytes);
    this.#pieces = [];
    this.#offset = this.#bytes = this.#chargedBytes = 0;
  }
}
