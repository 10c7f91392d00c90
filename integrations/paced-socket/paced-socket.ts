import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { Turns } from "#core/base";

/** Even the shortest messages take only a few milliseconds for this many bytes. */
const SLICE_BYTES = 1024;

type Done = (error?: Error | null) => void;

export interface Pacing {
  /** Connections with the same name share their part of the time. */
  readonly caller: string;
  /** The connection fails once it has passed on this many bytes and more arrive. */
  readonly bytesMax?: number;
}

/** All connections share the time, just as they share the event loop. */
const turns = new Turns(setImmediate, { countMax: Infinity, nowMs: () => performance.now() });

/**
 * Passes the input of a connection on in short slices, for about 10 ms in each turn of the event loop. That time includes
 * everything that the listeners for `data` do, such as parsing. A reset may discard input that still waits.
 */
export class PacedSocket extends Duplex {
  readonly #socket: Duplex;
  #onWanted: (() => void) | undefined;

  constructor(socket: Duplex, pacing: Pacing) {
    super({ readableHighWaterMark: SLICE_BYTES });
    this.#socket = socket.on("error", () => undefined).on("timeout", () => this.emit("timeout"));
    this.#passInput(pacing).catch((error: unknown) => this.destroy(error as Error));
  }

  /** Node's HTTP client calls this for a request with a timeout. */
  setTimeout(delayMs: number): this {
    (this.#socket as Partial<Socket>).setTimeout?.(delayMs);
    return this;
  }

  /** Without this method, Node's HTTP client would leave a connection half open after the response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  async #passInput({ caller, bytesMax = Infinity }: Pacing): Promise<void> {
    let passedBytes = 0;
    for await (const chunk of this.#socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
        if (passedBytes + at >= bytesMax) throw new Error(`the answer is longer than ${bytesMax} bytes`);
        await this.#pass(chunk.subarray(at, at + SLICE_BYTES), caller);
      }
      passedBytes += chunk.length;
    }
    this.push(null);
  }

  /** Resolves when the reader wants more. */
  #pass(slice: Buffer, caller: string): Promise<void> {
    return new Promise((resolve) =>
      turns.add(() => {
        this.#onWanted = resolve;
        if (!this.destroyed) this.push(slice);
      }, caller),
    );
  }

  override _read(): void {
    this.#onWanted?.();
  }

  /** Errors are left to the reading side, which knows why a connection failed. */
  override _writev(parts: readonly { readonly chunk: Buffer }[], done: Done): void {
    this.#socket.write(Buffer.concat(parts.map(({ chunk }) => chunk)), () => done());
  }

  override _final(done: Done): void {
    this.#socket.end(() => done());
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#socket.destroy();
    done(error);
  }
}
