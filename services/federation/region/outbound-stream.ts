import { Duplex } from "node:stream";
import type { Timers } from "#core/base";

/** The maximum time to wait for the other server to close a stream after this server has ended it. */
const LINGER_MS = 1000;

type Done = (error?: Error | null) => void;

/** A stream to a server of a region. Its reader gets all messages except the first one, which is the receipt. */
export class OutboundStream extends Duplex {
  /** Resolves with undefined if the stream closes before the receipt arrives. */
  readonly receipt: Promise<Buffer | undefined>;
  readonly #inner: Duplex;
  readonly #timers: Timers;

  constructor(inner: Duplex, timers: Timers) {
    super({ objectMode: true, highWaterMark: 1 });
    this.#inner = inner;
    this.#timers = timers;
    let hasReceipt = false;
    this.receipt = new Promise((resolve) => {
      this.once("close", () => resolve(undefined));
      inner.on("data", (message: Buffer) => {
        if (!hasReceipt) resolve(message);
        else if (!this.destroyed && !this.push(message)) inner.pause();
        hasReceipt = true;
      });
    });
    inner.once("end", () => (hasReceipt ? this.push(null) : this.destroy()));
    inner.once("close", () => inner.readableEnded || this.destroy());
    this.on("error", () => undefined).once("end", () => this.destroy());
  }

  override _read(): void {
    this.#inner.resume();
  }

  override _write(message: Uint8Array, _encoding: BufferEncoding, done: Done): void {
    this.#inner.write(message, () => done());
  }

  override _final(done: Done): void {
    this.#inner.end();
    done();
  }

  /**
   * Ends the stream, and cancels it only if the other server does not close it in time. Cancelling is avoided because
   * an HTTP/2 server drops a connection on which many streams are cancelled, which would fail all other requests on it.
   */
  override _destroy(error: Error | null, done: Done): void {
    const inner = this.#inner;
    if (!inner.destroyed) {
      const timer = this.#timers.after(LINGER_MS, () => inner.destroy());
      inner.once("close", () => timer.cancel());
      inner.end().resume();
    }
    done(error);
  }
}
