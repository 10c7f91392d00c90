import { Duplex } from "node:stream";
import type { Timers } from "#core/base";
import { type ByteStream, reasonOf } from "./connection.ts";

/** The time that a server has to end its side of a tunnel. */
const CLOSE_TIMEOUT_MS = 1_000;

type Done = (error?: Error | null) => void;

/** An RPC stream that can be used like a socket, for HTTP. */
export class TunnelSocket extends Duplex {
  readonly #stream: ByteStream;
  readonly #timers: Timers;
  #hasEnded = false;

  constructor(stream: ByteStream, timers: Timers) {
    super();
    this.#timers = timers;
    this.#stream = stream;
    stream.on("data", (bytes: Buffer) => {
      if (!this.destroyed && !this.push(bytes)) stream.pause();
    });
    stream.on("status", () => (this.#hasEnded = true));
    stream.on("end", () => this.push(null));
    stream.on("error", (error: Error) => this.destroy(new Error(reasonOf(error))));
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, done: Done): void {
    this.#stream.write(bytes, () => done());
  }

  override _final(done: Done): void {
    this.#stream.end();
    done();
  }

  /**
   * Cancels the stream only if the server does not end it. After about a thousand cancellations in a short time, Node's HTTP/2
   * server suspects an attack (CVE-2023-44487) and closes the connection, which all tunnels share.
   */
  override _destroy(error: Error | null, done: Done): void {
    if (!this.#hasEnded) {
      const timeout = this.#timers.after(CLOSE_TIMEOUT_MS, () => this.#stream.cancel());
      this.#stream.once("status", () => timeout.cancel());
      this.#stream.resume().end();
    }
    done(error);
  }
}
