import { Duplex } from "node:stream";

/** Even the shortest messages take only a few milliseconds for this many bytes. */
const SLICE_BYTES = 1024;

type Done = (error?: Error | null) => void;

/**
 * Passes the input of a connection on in short slices, each when `inTurn` allows it. The listeners for `data` run inside
 * that call, so it can measure everything that they do.
 */
export class PacedSocket extends Duplex {
  readonly #socket: Duplex;
  readonly #inTurn: (step: () => void) => void;
  #onWanted: (() => void) | undefined;

  constructor(socket: Duplex, inTurn: (step: () => void) => void) {
    super({ readableHighWaterMark: SLICE_BYTES });
    this.#socket = socket;
    this.#inTurn = inTurn;
    socket.once("close", () => this.destroy());
    this.#passInput().catch(() => this.destroy());
  }

  async #passInput(): Promise<void> {
    for await (const chunk of this.#socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>)
      for (let at = 0; at < chunk.length; at += SLICE_BYTES) await this.#pass(chunk.subarray(at, at + SLICE_BYTES));
    this.push(null);
  }

  /** Resolves when the reader wants more. */
  #pass(slice: Buffer): Promise<void> {
    return new Promise((resolve) =>
      this.#inTurn(() => {
        this.#onWanted = resolve;
        if (!this.destroyed) this.push(slice);
      }),
    );
  }

  override _read(): void {
    this.#onWanted?.();
  }

  override _writev(parts: readonly { readonly chunk: Buffer }[], done: Done): void {
    this.#socket.write(Buffer.concat(parts.map(({ chunk }) => chunk)), done);
  }

  override _final(done: Done): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#socket.destroy();
    done(error);
  }
}
