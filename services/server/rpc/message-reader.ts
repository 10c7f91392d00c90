import { err, ok, type Result } from "#core/base";

/** The size of the head that gRPC sends before each message. It holds a compression flag and the length. */
const HEAD_BYTES = 5;
/**
 * The initial buffer size of a message. The buffer grows as data arrives, so that a caller cannot claim much memory
 * just by announcing a large message.
 */
const FIRST_BYTES = 4096;
/** The memory that a message takes apart from its content. */
const OVERHEAD_BYTES = 256;
const NO_BYTES = Buffer.alloc(0);

/** Charges memory to a caller's quota. `take` returns false if that would exceed the quota. */
export interface MemoryPort {
  take(bytes: number): boolean;
  release(bytes: number): void;
}

/**
 * Joins the pieces of a stream into messages. It copies each piece, because a reference to even one byte can keep a
 * whole network packet in memory.
 */
export class MessageReader {
  readonly #memory: MemoryPort;
  readonly #bytesMax: number;
  readonly #head = Buffer.alloc(HEAD_BYTES);
  #headLength = 0;
  #message = NO_BYTES;
  #length = 0;
  #firstBytes = FIRST_BYTES;

  constructor(memory: MemoryPort, bytesMax: number) {
    this.#memory = memory;
    this.#bytesMax = bytesMax;
  }

  /** Whether a message has begun to arrive and is incomplete. */
  get isWaiting(): boolean {
    return this.#headLength > 0;
  }

  /** The length of the message that is arriving, or 0 until its head is complete. */
  get announcedBytes(): number {
    return this.#headLength < HEAD_BYTES ? 0 : this.#head.readUInt32BE(1);
  }

  /** The number of bytes that complete the head or, after the head, the message. */
  get missingBytes(): number {
    return HEAD_BYTES - this.#headLength + this.announcedBytes - this.#length;
  }

  /** Allocates messages of up to `bytes` at once from now on, which saves copies. Use it only for a trusted caller. */
  expectUpTo(bytes: number): void {
    this.#firstBytes = bytes;
  }

  /** Returns the messages that this piece completes. The caller must release `sizeOf(message)` bytes for each. */
  read(piece: Buffer): Result<Buffer[]> {
    const messages: Buffer[] = [];
    const refused = this.#readInto(messages, piece);
    if (!refused) return ok(messages);
    // Release these messages here, because the caller never gets them.
    for (const message of messages) this.#memory.release(sizeOf(message));
    return refused;
  }

  #readInto(messages: Buffer[], piece: Buffer): Result<never> | undefined {
    for (let at = 0; at < piece.length; ) {
      if (this.#headLength < HEAD_BYTES) {
        const copied = piece.copy(this.#head, this.#headLength, at);
        this.#headLength += copied;
        at += copied;
        const refused = this.#headLength === HEAD_BYTES ? this.#refuseHead() : undefined;
        if (refused) {
          this.#take();
          return refused;
        }
      }
      if (this.#headLength < HEAD_BYTES) break;
      const wanted = this.#head.readUInt32BE(1);
      const end = Math.min(piece.length, at + wanted - this.#length);
      if (!this.#grow(this.#length + end - at, wanted)) return tooMuch();
      this.#length += piece.copy(this.#message, this.#length, at, end);
      at = end;
      if (this.#length === wanted) messages.push(this.#take());
    }
    return undefined;
  }

  /** Discards the incomplete message. */
  close(): void {
    if (this.#headLength === HEAD_BYTES) this.#memory.release(sizeOf(this.#message));
    this.#take();
  }

  #refuseHead(): Result<never> | undefined {
    if (this.#head[0] !== 0) return err("bad_request", "compressed messages are not supported");
    const wanted = this.#head.readUInt32BE(1);
    if (wanted > this.#bytesMax)
      return err("too_large", `a message has ${wanted} bytes, and at most ${this.#bytesMax} are allowed`);
    return this.#memory.take(OVERHEAD_BYTES) ? undefined : tooMuch();
  }

  /** Makes room for `needed` bytes of a message that will have `wanted` bytes. */
  #grow(needed: number, wanted: number): boolean {
    const room = this.#message.length;
    if (needed <= room) return true;
    const larger = Math.min(wanted, Math.max(this.#firstBytes, room * 2, needed));
    if (!this.#memory.take(larger - room)) return false;
    const message = Buffer.allocUnsafeSlow(larger);
    this.#message.copy(message, 0, 0, this.#length);
    this.#message = message;
    return true;
  }

  #take(): Buffer {
    const message = this.#message;
    this.#message = NO_BYTES;
    this.#length = 0;
    this.#headLength = 0;
    return message;
  }
}

/** Joins messages into the bytes of a stream, each with its head. */
export function framed(messages: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.allocUnsafe(messages.reduce((sum, message) => sum + HEAD_BYTES + message.length, 0));
  let at = 0;
  for (const message of messages) {
    writeHead(message.length, bytes, at);
    bytes.set(message, at + HEAD_BYTES);
    at += HEAD_BYTES + message.length;
  }
  return bytes;
}

/** Returns the head of a message, for callers who send the two separately to avoid a copy. */
export function headOf(length: number): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  writeHead(length, head, 0);
  return head;
}

function writeHead(length: number, target: Buffer, at: number): void {
  target[at] = 0;
  target.writeUInt32BE(length, at + 1);
}

/** Returns the memory that a message takes. */
export function sizeOf(message: Uint8Array): number {
  return message.length + OVERHEAD_BYTES;
}

function tooMuch(): Result<never> {
  return err("too_many", "too many messages from this address are arriving at the same time");
}
