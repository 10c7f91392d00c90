import { type ClientHttp2Stream, constants } from "node:http2";
import { Duplex } from "node:stream";
import { MESSAGE_BYTES_MAX } from "#core/rpc";
import { closeCall, headOf, MessageReader } from "#server/rpc";

/** A message may be written as a list of its parts, which saves joining them. */
export type OutgoingMessage = Uint8Array | readonly Uint8Array[];

type Done = (error?: Error | null) => void;

/**
 * A memory quota that never refuses. This server decides how many streams it opens, so limiting the size of each
 * message is enough.
 */
const unlimitedMemory = { take: () => true, release: () => undefined };

/** Pieces that are smaller than this on average are joined, because copying them costs less than writing each. */
const PIECE_BYTES_MIN = 2 * 1024;

/** A gRPC call on the caller's side, as a stream of messages. */
export class OutgoingStream extends Duplex {
  /** The reason that the other side or the network gave for ending the call. */
  reason: string | undefined;
  /** Identifies the connection that carries the call. */
  readonly connection: object;
  readonly #call: ClientHttp2Stream;
  readonly #reader = new MessageReader(unlimitedMemory, MESSAGE_BYTES_MAX);

  constructor(call: ClientHttp2Stream, connection: object) {
    super({ objectMode: true, readableHighWaterMark: 1 });
    this.connection = connection;
    this.#call = call;
    let isComplete = false;
    call
      .on("data", (piece: Buffer) => this.#received(piece))
      .on("trailers", (trailers: Record<string, unknown>) => {
        isComplete = trailers["grpc-status"] === "0";
        this.reason = new URLSearchParams(`text=${String(trailers["grpc-message"])}`).get("text") || undefined;
      })
      .on("error", (error: Error) => (this.reason ??= (error.cause instanceof Error ? error.cause : error).message))
      // The messages of a complete call can still be read after it has closed.
      .on("close", () => (isComplete ? this.push(null) : this.destroy()));
    this.once("end", () => this.destroy());
  }

  override _read(): void {
    this.#call.resume();
  }

  override _writev(writes: { chunk: OutgoingMessage }[], done: Done): void {
    if (this.#call.closed || this.#call.destroyed) return done();
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for (const { chunk } of writes) {
      const parts = chunk instanceof Uint8Array ? [chunk] : chunk;
      const length = parts.reduce((sum, part) => sum + part.length, 0);
      pieces.push(headOf(length));
      for (const part of parts) pieces.push(part);
      bytes += length;
    }
    if (bytes < pieces.length * PIECE_BYTES_MIN) return void this.#call.write(Buffer.concat(pieces), () => done());
    const last = pieces.pop();
    this.#call.cork();
    for (const piece of pieces) this.#call.write(piece);
    this.#call.write(last, () => done());
    this.#call.uncork();
  }

  override _final(done: Done): void {
    this.#call.end();
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    closeCall(this.#call, constants.NGHTTP2_CANCEL);
    // Discard the unread data, because Node would otherwise never release the call.
    this.#call.resume();
    done(error);
  }

  #received(piece: Buffer): void {
    if (this.destroyed) return;
    const read = this.#reader.read(piece);
    if (!read.ok) return void this.destroy();
    for (const message of read.value) if (!this.push(message)) this.#call.pause();
  }
}
