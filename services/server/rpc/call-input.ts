import type { ServerHttp2Stream } from "node:http2";

const NOTHING = Buffer.alloc(0);

/**
 * Hands every piece of a call's input to its owner as soon as it arrives, also while the call is paused. The buffer of a
 * Node.js stream counts only the bytes of the pieces, although each piece keeps a whole network packet in memory. A
 * caller could fill gigabytes with pieces of one byte there.
 */
export class CallInput {
  readonly #push: (piece: Buffer | null) => boolean;
  #isPaused = false;
  #hasEnded = false;

  constructor(call: ServerHttp2Stream, received: (piece: Buffer) => void) {
    this.#push = call.push.bind(call);
    call.push = (piece: Buffer | null): boolean => {
      this.#hasEnded = piece === null;
      if (piece === null) return this.#push(null);
      received(piece);
      return !this.#isPaused;
    };
    call.resume();
  }

  /** Stops the caller once it has used up its window. Call this while a piece is being received. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused || this.#hasEnded) return;
    this.#isPaused = false;
    // An empty piece completes the pending read of the stream, which then asks for more.
    this.#push(NOTHING);
  }
}
