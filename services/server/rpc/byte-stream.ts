import { constants, type ServerHttp2Stream } from "node:http2";
import { Duplex } from "node:stream";
import type { TimerHandle, Timers } from "#core/base";
import { REQUEST_BYTES_MAX } from "#core/rpc";
import { Backlog } from "./backlog.ts";
import { CallInput } from "./call-input.ts";
import { closeCall } from "./close-call.ts";
import type { FrameMeter } from "./frame-limits.ts";
import { beyond } from "./memory.ts";
import { framed, headOf, type MemoryPort, MessageReader, sizeOf } from "./message-reader.ts";
import type { TakeTurn } from "./message-turns.ts";

/** The gRPC status codes for success, and for a call that would fail again if it were repeated unchanged. */
const OK = 0;
const FAILED_PRECONDITION = 9;

/** An estimate of the memory that an open stream takes, apart from its messages. */
const STREAM_BYTES = 16 * 1024;
/**
 * Each stream may hold this many bytes of messages without drawing on the shared quota. The heartbeats of connected
 * nodes therefore get through even when other callers have used up that quota.
 */
const INCLUDED_BYTES = 4 * 1024;
/** A message must arrive completely within this time. */
const MESSAGE_MS = 30_000;
const STATUS_LENGTH_MAX = 1000;
/** Longer messages are sent without a copy, which would double the memory that a slow reader occupies. */
const COPIED_BYTES = 16 * 1024;

type Done = (error?: Error | null) => void;

export interface ByteStreamOptions {
  /** The address of the caller. */
  readonly remoteAddress: string;
  readonly serverRegions?: readonly string[];
  readonly memory: MemoryPort;
  readonly timers: Timers;
  /** The quota for input that has to wait. Without it, only the flow control of each stream limits that input. */
  readonly backlogMemory?: MemoryPort;
  readonly takeTurn?: TakeTurn;
  readonly frames?: FrameMeter;
  /** `write` returns false once this many messages are unsent. */
  readonly writableHighWaterMark?: number;
}

/**
 * A gRPC call on the server's side: a stream of messages that are not decoded yet. It emits `cancelled` when the call is
 * over, whatever the reason.
 */
export class ByteStream extends Duplex {
  /** The address of the caller. If another server relays the stream, this is the original caller's address. */
  remoteAddress: string;
  readonly memory: MemoryPort;
  /** The regions, in lower case, for which the caller has the certificate of a server. */
  readonly serverRegions: readonly string[];
  /** Identifies the connection that carries the call. */
  readonly connection: object;
  readonly #shared: MemoryPort;
  readonly #call: ServerHttp2Stream;
  readonly #input: CallInput;
  readonly #frames: FrameMeter | undefined;
  readonly #timers: Timers;
  readonly #reader: MessageReader;
  /** The size of the messages that nobody has read yet. */
  #unreadBytes = 0;
  #deadline: TimerHandle | undefined;
  #isReading = true;
  readonly #backlog: Backlog;
  #takeTurn: TakeTurn | undefined;
  #isClosed = false;
  #isWanted = false;
  #isAdvancing = false;
  #awaitsTurn = false;
  #hasAllInput = false;
  #status = { code: OK, message: "" };

  /** Returns undefined if another stream would exceed the caller's memory quota. */
  static accept(call: ServerHttp2Stream, options: ByteStreamOptions): ByteStream | undefined {
    return options.memory.take(STREAM_BYTES) ? new ByteStream(call, options) : undefined;
  }

  private constructor(call: ServerHttp2Stream, options: ByteStreamOptions) {
    super({ objectMode: true, readableHighWaterMark: 1, writableHighWaterMark: options.writableHighWaterMark });
    const { remoteAddress, memory, timers, serverRegions = [] } = options;
    this.#backlog = new Backlog(options.backlogMemory);
    this.#takeTurn = options.takeTurn;
    this.remoteAddress = remoteAddress;
    this.serverRegions = serverRegions;
    this.connection = call.session ?? call;
    this.memory = beyond(INCLUDED_BYTES, memory);
    this.#shared = memory;
    this.#call = call;
    this.#input = new CallInput(call, (piece) => this.#received(piece));
    this.#frames = options.frames;
    this.#timers = timers;
    this.#reader = new MessageReader(this.memory, REQUEST_BYTES_MAX);
    call.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    call
      .on("end", () => this.#ended())
      .on("wantTrailers", () => this.#sendStatus())
      .on("error", () => undefined)
      .on("close", () => this.#closed());
    this.on("resume", () => this.#advance());
    this.on("newListener", (event) => event === "readable" && process.nextTick(() => this.#advance()));
  }

  /** Ends the stream with an error message for the caller. */
  refuse(reason: string): void {
    if (this.writableEnded) return;
    this.#status = { code: FAILED_PRECONDITION, message: reason };
    this.end();
  }

  /** Lets a trusted caller send this much without waiting. By default, HTTP/2 needs a round trip for every 64 KiB. */
  widenWindow(bytes: number): void {
    this.#call.session?.settings({ initialWindowSize: bytes });
    this.#call.session?.setLocalWindowSize(bytes);
    this.#reader.expectUpTo(bytes);
  }

  /** Reads the messages of a trusted caller as soon as they arrive, however busy the server is. */
  skipTurns(): void {
    this.#takeTurn = undefined;
  }

  /** Lifts the limits on the frames of the whole connection. The caller must have proved that it is a server. */
  trustConnection(): void {
    this.#frames?.trust();
  }

  /** Lets input wait without a quota. The caller must limit the number of such streams. */
  exemptBacklog(): void {
    this.#backlog.exempt();
  }

  /** The reason why this side has ended the stream, if it has. Its input is then incomplete. */
  get refusal(): string | undefined {
    return this.#status.code === OK ? undefined : this.#status.message;
  }

  override _read(): void {
    this.#releaseRead();
    this.#isWanted = true;
    // A message that is pushed within `_read` is handled later, and thus outside its turn.
    if (this.#backlog.nextBytes > 0) process.nextTick(() => this.#advance());
    else this.#input.resume();
  }

  override _write(message: Buffer, _encoding: BufferEncoding, done: Done): void {
    if (this.#call.closed) return done();
    if (message.length <= COPIED_BYTES) return void this.#call.write(framed([message]), () => done());
    this.#call.cork();
    this.#call.write(headOf(message.length));
    this.#call.write(message, () => done());
    this.#call.uncork();
  }

  override _final(done: Done): void {
    this.#call.end();
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    if (!this.#call.closed && !this.#call.writableEnded) closeCall(this.#call, constants.NGHTTP2_CANCEL);
    done(error);
  }

  /** Node.js also emits `end` when the connection closes. Readers must not take that for the end of the messages. */
  #ended(): void {
    this.#hasAllInput = !this.#call.aborted;
    this.#advance();
  }

  #stopReading(): void {
    if (this.#isReading) this.push(null);
    this.#isReading = false;
    this.#backlog.clear();
  }

  #received(piece: Buffer): void {
    if (this.#frames?.admit("pieces") === false) return;
    // Discard anything that the caller sends after a refusal.
    if (!this.#isReading || this.#status.code !== OK || piece.length === 0) return;
    this.#backlog.add(piece);
    this.#advance();
    if (!this.#backlog.keep()) this.#refuseInput("too many messages from this address are waiting to be read");
    else if (this.#backlog.isFull) this.#input.pause();
  }

  #refuseInput(reason: string): void {
    this.#stopReading();
    this.refuse(reason);
  }

  get #canRead(): boolean {
    // An iterator reads without ever resuming the stream.
    const isHeld = this.isPaused() && this.listenerCount("readable") === 0;
    return this.#backlog.nextBytes > 0 && this.#isWanted && !isHeld && !this.destroyed;
  }

  /** Reads the backlog for as long as messages are wanted and this turn of the event loop has room for them. */
  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    while (this.#canRead && !this.#awaitsTurn) {
      const { missingBytes, announcedBytes } = this.#reader;
      if (!this.#takeTurn || this.#backlog.nextBytes < missingBytes) this.#readPart();
      else {
        this.#awaitsTurn = true;
        this.#takeTurn(announcedBytes, () => this.#useTurn());
      }
    }
    this.#isAdvancing = false;
    if (this.#backlog.nextBytes > 0) return;
    if (this.#hasAllInput) this.#stopReading();
    else this.#input.resume();
  }

  #useTurn(): void {
    if (this.#isClosed) return this.#shared.release(STREAM_BYTES);
    if (this.#canRead) this.#readPart();
    this.#awaitsTurn = false;
    this.#advance();
  }

  /** Reads no further than the end of the next head or message. */
  #readPart(): void {
    const read = this.#reader.read(this.#backlog.take(this.#reader.missingBytes));
    if (!read.ok) return this.#refuseInput(read.failure.message);
    for (const message of read.value) {
      this.#unreadBytes += sizeOf(message);
      this.#isWanted = false;
      this.push(message);
    }
    this.#updateDeadline(read.value.length > 0);
  }

  /** Sets a deadline for an incomplete message, so that a caller cannot occupy memory forever by never finishing it. */
  #updateDeadline(isNewMessage: boolean): void {
    if (isNewMessage || !this.#reader.isWaiting) this.#cancelDeadline();
    if (!this.#reader.isWaiting || this.#backlog.nextBytes > 0) return;
    this.#deadline ??= this.#timers.after(MESSAGE_MS, () => {
      // Extend the deadline while backpressure blocks the caller, as it does when output is piped into `less`.
      if (this.#backlog.nextBytes > 0) this.#updateDeadline(true);
      else this.#call.close(constants.NGHTTP2_CANCEL);
    });
  }

  #cancelDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }

  #releaseRead(): void {
    this.memory.release(this.#unreadBytes);
    this.#unreadBytes = 0;
  }

  #sendStatus(): void {
    const { code, message } = this.#status;
    this.#call.sendTrailers({ "grpc-status": code, "grpc-message": headerText(message) });
    // Close the call even if the caller is still sending, because nothing reads its messages any more.
    closeCall(this.#call, constants.NGHTTP2_NO_ERROR);
  }

  #closed(): void {
    this.#cancelDeadline();
    this.#backlog.clear();
    this.#reader.close();
    this.#releaseRead();
    // The queue for turns keeps a closed stream in memory.
    this.#isClosed = true;
    if (!this.#awaitsTurn) this.#shared.release(STREAM_BYTES);
    this.emit("cancelled");
    this.destroy();
  }
}

/**
 * Percent-encodes a status message, as gRPC requires. The round trip through a Buffer replaces lone surrogates, on
 * which `encodeURI` would throw.
 */
function headerText(message: string): string {
  const text = Buffer.from(message.slice(0, STATUS_LENGTH_MAX)).toString();
  // Clients do not decode punctuation such as commas. Other servers read the text as a query, where & and + are special.
  return encodeURI(text).replaceAll(/[&+]/g, encodeURIComponent);
}
