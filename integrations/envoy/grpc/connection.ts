/**
 * The server's side of an HTTP/2 connection (RFC 9113), as far as gRPC needs it.
 * docs/decisions/0225-the-control-plane-speaks-http2-itself.md explains why it does not use `node:http2`.
 */
import type { Duplex } from "node:stream";
import { PathReader } from "./header-blocks.ts";
import type { Pace } from "./pace.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const FRAME_HEAD_BYTES = 9;
const FRAME_BYTES_MAX = 16_384;
const HEADER_BYTES_MAX = 16_384;
const STEP_FRAMES_MAX = 128;
/**
 * A client that lets more buffers than this wait on a stream asks without reading, and is disconnected. Each of the
 * five types of resources has at most one unanswered response, which consists of two buffers.
 */
const WAITING_BUFFERS_MAX = 16;
/** Output up to this size is copied into one buffer, which costs less than handing its parts to the socket. */
const JOINED_BYTES_MAX = 4096;
const FIRST_WINDOW = 65_535;
const ID_MASK = 0x7fff_ffff;
const INITIAL_WINDOW_SIZE = 4;
const NO_BYTES: Buffer = Buffer.alloc(0);
const frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8, continuation: 9 } as const;
const flag = { endStream: 1, acknowledged: 1, endHeaders: 4, padded: 8, priority: 32 } as const;
const errorCode = { none: 0, protocol: 1 } as const;

/** The flow control of a stream, or of the whole connection, which has the ID 0. */
interface Flow {
  readonly id: number;
  /** The number of bytes that may still be sent. */
  window: number;
  /** The number of received bytes that the client has not been allowed to replace yet. */
  owed: number;
}

interface StreamListener {
  received(bytes: Buffer): void;
  closed(): void;
}

interface Stream extends Flow {
  readonly listener: StreamListener;
  readonly waiting: Buffer[];
}

interface ConnectionPorts {
  /** Is called for each request. It must call `accept` or `end`, and it must limit the number of accepted streams. */
  readonly requested: (connection: Connection, id: number, path: string) => void;
  /** Is told of an unexpected exception, which ends the connection. */
  readonly failed: (thrown: unknown) => void;
  readonly pace: Pace;
}

class ProtocolError extends Error {}

export class Connection {
  /** The connections that write after the current task. */
  static readonly #due: Connection[] = [];
  readonly #socket: Duplex;
  readonly #ports: ConnectionPorts;
  readonly #streams = new Map<number, Stream>();
  readonly #flow: Flow = { id: 0, window: FIRST_WINDOW, owed: 0 };
  readonly #paths = new PathReader();
  /** The frames for the next write to the socket. */
  #output: Buffer[] | undefined;
  #initialWindow = FIRST_WINDOW;
  #lastId = 0;
  #hasPreface = false;
  #isReading = false;
  /** Whether a step is waiting or running. */
  #isBusy = false;
  /** The input that has not been read yet, and whether it may hold more than the beginning of a frame. */
  #rest = NO_BYTES;
  #hasFrames = false;
  readonly #backlog: (() => void)[] = [];
  /** A header block that the next frame must continue. */
  #headers: { readonly id: number; readonly block: Buffer } | undefined;
  /** The content of the latest data frames, which all belong to one stream. */
  #run: { readonly id: number; readonly bytes: Buffer; readonly from: number; to: number } | undefined;

  constructor(socket: Duplex, ports: ConnectionPorts) {
    this.#socket = socket;
    this.#ports = ports;
  }

  start(): void {
    this.#socket
      .on("data", (bytes: Buffer) => this.#received(bytes))
      .on("close", () => {
        for (const id of this.#streams.keys()) this.#forget(id);
      })
      .resume();
  }

  accept(id: number, headers: Buffer, listener: StreamListener): void {
    this.#streams.set(id, { id, window: this.#initialWindow, owed: 0, listener, waiting: [] });
    this.#write(frame.headers, flag.endHeaders, id, headers);
  }

  /** Gives work that the input has caused a step of its own. Only a listener for `received` may call this. */
  defer(work: () => void): void {
    this.#backlog.push(work);
  }

  /** Sends bytes without copying them, so that many streams can share them. */
  send(id: number, ...parts: readonly Buffer[]): void {
    const stream = this.#streams.get(id);
    if (!stream) return;
    if (stream.waiting.push(...parts) > WAITING_BUFFERS_MAX) this.#socket.destroy();
    else if (!this.#isReading) while (this.#sendData(stream));
  }

  /** Sends the last headers of a stream, and tells the client to stop sending. */
  end(id: number, headers: Buffer): void {
    this.#sendWaiting();
    this.#write(frame.headers, flag.endHeaders | flag.endStream, id, headers);
    this.#write(frame.reset, 0, id, numbers(errorCode.none));
    this.#forget(id);
  }

  #forget(id: number): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.listener.closed();
  }

  #received(piece: Buffer): void {
    this.#rest = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    this.#hasFrames = true;
    if (!this.#isBusy) this.#proceed();
    if (this.#isBusy) this.#socket.pause();
  }

  #proceed(): void {
    this.#isBusy = this.#hasWork;
    if (this.#isBusy) this.#ports.pace.run(() => this.#step());
    else this.#socket.resume();
  }

  get #hasWork(): boolean {
    return this.#hasFrames || this.#backlog.length > 0;
  }

  /** Handles a small part of the input. The socket is not read again until all of the input has been handled. */
  #step(): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    this.#isReading = true;
    try {
      if (this.#backlog.length === 0) this.#readFrames(this.#rest);
      this.#backlog.shift()?.();
    } catch (thrown) {
      return this.#abort(thrown);
    }
    this.#sendWaiting();
    this.#isReading = false;
    this.#flush();
    // Without this wait, a client that asks but never reads could fill the memory with answers.
    if (socket.writableLength > 0 && socket.writableNeedDrain) socket.once("drain", () => this.#proceed());
    else if (this.#hasWork) setImmediate(() => this.#proceed());
    else this.#proceed();
  }

  #abort(thrown: unknown): void {
    if (thrown instanceof ProtocolError) {
      const reason = Buffer.concat([numbers(this.#lastId, errorCode.protocol), Buffer.from(thrown.message)]);
      this.#write(frame.goAway, 0, 0, reason);
      this.#flush();
    } else this.#ports.failed(thrown);
    this.#socket.destroy();
  }

  #readFrames(bytes: Buffer): void {
    let at = this.#readPreface(bytes);
    let frames = 0;
    while (this.#hasPreface && at + FRAME_HEAD_BYTES <= bytes.length && !this.#socket.destroyed) {
      const length = bytes.readUIntBE(at, 3);
      demand(length <= FRAME_BYTES_MAX, "a frame is too large");
      if (at + FRAME_HEAD_BYTES + length > bytes.length || ++frames > STEP_FRAMES_MAX) break;
      this.#readFrame(bytes, at, at + FRAME_HEAD_BYTES + length);
      at += FRAME_HEAD_BYTES + length;
    }
    this.#deliver();
    this.#hasFrames = frames > STEP_FRAMES_MAX;
    this.#rest = at === bytes.length ? NO_BYTES : Buffer.from(bytes.subarray(at));
  }

  /** Returns the position of the first frame. */
  #readPreface(bytes: Buffer): number {
    if (this.#hasPreface || bytes.length < PREFACE.length) return 0;
    demand(PREFACE.equals(bytes.subarray(0, PREFACE.length)), "this socket speaks only HTTP/2");
    this.#hasPreface = true;
    this.#write(frame.settings, 0, 0, NO_BYTES);
    return PREFACE.length;
  }

  #readFrame(bytes: Buffer, at: number, end: number): void {
    const type = bytes.readUInt8(at + 3);
    const flags = bytes.readUInt8(at + 4);
    const id = bytes.readUInt32BE(at + 5) & ID_MASK;
    const payload = bytes.subarray(at + FRAME_HEAD_BYTES, end);
    const isContinuation = type === frame.continuation;
    demand(isContinuation ? this.#headers?.id === id : !this.#headers, "the frames of a header block are out of order");
    if (type === frame.data) return this.#readData(id, flags, payload, bytes);
    this.#deliver();
    if (type === frame.headers) this.#readHeaders(id, flags, contentOf(payload, flags, flags & flag.priority ? 5 : 0));
    else if (isContinuation) this.#readHeaders(id, flags, payload);
    else if (type === frame.reset) this.#forget(id);
    else if (type === frame.window) this.#readWindow(id, payload);
    else if (flags & flag.acknowledged) return;
    else if (type === frame.settings) this.#readSettings(payload);
    else if (type === frame.ping) this.#write(frame.ping, flag.acknowledged, 0, Buffer.from(payload));
  }

  /**
   * Joins consecutive data frames of a stream inside the buffer in which they arrived. Envoy's first request fills four
   * frames, and a new buffer for it would cost more than everything else that is done with it.
   */
  #readData(id: number, flags: number, payload: Buffer, bytes: Buffer): void {
    const content = contentOf(payload, flags, 0);
    if (this.#run?.id === id) this.#run.to += content.copy(bytes, this.#run.to);
    else {
      this.#deliver();
      const from = content.byteOffset - bytes.byteOffset;
      this.#run = { id, bytes, from, to: from + content.length };
    }
    this.#replenish(this.#flow, payload.length);
    const stream = this.#streams.get(id);
    if (stream) this.#replenish(stream, payload.length);
  }

  #deliver(): void {
    const run = this.#run;
    this.#run = undefined;
    if (run) this.#streams.get(run.id)?.listener.received(run.bytes.subarray(run.from, run.to));
  }

  #replenish(flow: Flow, bytes: number): void {
    flow.owed += bytes;
    if (flow.owed < FIRST_WINDOW / 2) return;
    this.#write(frame.window, 0, flow.id, numbers(flow.owed));
    flow.owed = 0;
  }

  #readHeaders(id: number, flags: number, fragment: Buffer): void {
    const block = Buffer.concat([this.#headers?.block ?? NO_BYTES, fragment]);
    demand(block.length <= HEADER_BYTES_MAX, "the headers are too large");
    this.#headers = flags & flag.endHeaders ? undefined : { id, block };
    if (this.#headers) return;
    const path = this.#pathIn(block);
    // Further headers on a known stream are trailers, which mean nothing in a gRPC request.
    if (id <= this.#lastId) return;
    this.#lastId = id;
    this.#ports.requested(this, id, path);
  }

  #pathIn(block: Buffer): string {
    try {
      return this.#paths.read(block);
    } catch {
      throw new ProtocolError("a header block is malformed");
    }
  }

  #readWindow(id: number, payload: Buffer): void {
    demand(payload.length === 4, "a window update is malformed");
    const flow = id === 0 ? this.#flow : this.#streams.get(id);
    if (flow) flow.window += payload.readUInt32BE() & ID_MASK;
  }

  /** Only the window matters. The other settings allow or limit things that this server never does. */
  #readSettings(payload: Buffer): void {
    demand(payload.length % 6 === 0, "the settings are malformed");
    const before = this.#initialWindow;
    for (let at = 0; at < payload.length; at += 6)
      if (payload.readUInt16BE(at) === INITIAL_WINDOW_SIZE) this.#initialWindow = payload.readUInt32BE(at + 2);
    for (const stream of this.#streams.values()) stream.window += this.#initialWindow - before;
    this.#write(frame.settings, flag.acknowledged, 0, NO_BYTES);
  }

  /** Sends as much of the waiting data as the windows allow. */
  #sendWaiting(): void {
    for (const stream of this.#streams.values()) while (this.#sendData(stream));
  }

  /** Sends one data frame. Returns false if there was nothing to send, or no room for it. */
  #sendData(stream: Stream): boolean {
    const { waiting } = stream;
    const length = Math.min(lengthOf(waiting), FRAME_BYTES_MAX, stream.window, this.#flow.window);
    if (length <= 0) return false;
    stream.window -= length;
    this.#flow.window -= length;
    this.#queue(frameHead(length, frame.data, 0, stream.id));
    for (let rest = length; rest > 0; ) {
      const part = waiting.shift() as Buffer;
      if (part.length > rest) waiting.unshift(part.subarray(rest));
      this.#queue(part.length > rest ? part.subarray(0, rest) : part);
      rest -= part.length;
    }
    return true;
  }

  #write(type: number, flags: number, id: number, payload: Buffer): void {
    this.#queue(frameHead(payload.length, type, flags, id));
    if (payload.length > 0) this.#queue(payload);
  }

  /**
   * Output that does not answer input is written after the current task. A change often concerns many connections, and
   * writes that follow each other directly take a third of the time of writes with other work between them.
   */
  #queue(bytes: Buffer): void {
    if (!this.#output && !this.#isReading && Connection.#due.push(this) === 1) process.nextTick(Connection.#flushDue);
    (this.#output ??= []).push(bytes);
  }

  static #flushDue(this: void): void {
    for (const connection of Connection.#due.splice(0)) connection.#flush();
  }

  #flush(): void {
    const [socket, output] = [this.#socket, this.#output];
    this.#output = undefined;
    if (!output || !socket.writable) return;
    if (lengthOf(output) <= JOINED_BYTES_MAX) return void socket.write(Buffer.concat(output));
    socket.cork();
    for (const part of output) socket.write(part);
    socket.uncork();
  }
}

function lengthOf(parts: readonly Buffer[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

function demand(isTrue: boolean, complaint: string): void {
  if (!isTrue) throw new ProtocolError(complaint);
}

/** Returns a payload without its padding, and without `skipped` bytes at the beginning. */
function contentOf(payload: Buffer, flags: number, skipped: number): Buffer {
  const isPadded = (flags & flag.padded) !== 0;
  const from = skipped + (isPadded ? 1 : 0);
  const to = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  demand(from <= to, "a frame is shorter than its padding");
  return to - from === payload.length ? payload : payload.subarray(from, to);
}

function frameHead(length: number, type: number, flags: number, id: number): Buffer {
  const head = Buffer.allocUnsafe(FRAME_HEAD_BYTES);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(id, 5);
  return head;
}

function numbers(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [at, value] of values.entries()) bytes.writeUInt32BE(value, 4 * at);
  return bytes;
}
