/**
 * A gRPC stream on its own connection, with only the necessary parts of HTTP/2 (RFC 9113). With a library, thousands of
 * these streams would need more processor time than the server that is measured.
 */
import { createConnection, type Socket } from "node:net";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const FRAME_HEAD_BYTES = 9;
const FRAME_BYTES_MAX = 16_384;
const WINDOW_BYTES = 65_535;
const WINDOW_MAX = 2 ** 31 - 1;
const JOINED_BYTES_MAX = 4096;
const STREAM = 1;
const RETRY_MS = 100;
const frame = { data: 0, headers: 1, settings: 4, ping: 6, windowUpdate: 8 } as const;
const END_HEADERS = 4;
const ACKNOWLEDGED = 1;
const INITIAL_WINDOW_SIZE = 4;

export class RawGrpcStream {
  #socket: Socket;
  readonly #take: (bytes: Buffer) => void;
  #buffered: Buffer = Buffer.alloc(0);
  readonly #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  /** The frames for the next write to the socket. */
  #output: Uint8Array[] = [];
  /** The number of bytes that may still be sent on the connection and on the stream. */
  #windows = { connection: WINDOW_BYTES, stream: WINDOW_BYTES };
  #initialWindow = WINDOW_BYTES;

  /** `take` receives the data of the stream. The receive windows are so large that they never need to be extended. */
  constructor(socketPath: string, path: string, take: (bytes: Buffer) => void) {
    this.#take = take;
    this.#socket = this.#connect(socketPath, path);
  }

  #connect(socketPath: string, path: string): Socket {
    const socket = createConnection({ path: socketPath });
    socket.on("data", (bytes: Buffer) => this.#read(bytes));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // EAGAIN means that the server's accept queue is full. A real Envoy also retries then, though after a longer
      // delay.
      if (error.code !== "EAGAIN") throw error;
      setTimeout(() => (this.#socket = this.#connect(socketPath, path)), RETRY_MS);
    });
    socket.once("connect", () => {
      this.#output.push(preface(path));
      this.#send();
    });
    return socket;
  }

  /**
   * Call this before the stream has connected, or from `take`. Like Envoy, the stream sends all its answers to one piece of
   * input together.
   */
  write(...parts: readonly Uint8Array[]): void {
    this.#pending.push(...parts);
    for (const part of parts) this.#pendingBytes += part.length;
  }

  #send(): void {
    while (this.#pendingBytes > 0) {
      const length = Math.min(this.#pendingBytes, FRAME_BYTES_MAX, this.#windows.connection, this.#windows.stream);
      if (length <= 0) break;
      this.#output.push(headOf(length, frame.data, 0, STREAM));
      this.#moveToOutput(length);
      this.#windows.connection -= length;
      this.#windows.stream -= length;
    }
    const output = this.#output;
    if (output.length === 0) return;
    this.#output = [];
    // Joining is faster than several writes, unless it would copy a large part.
    if (output.every(({ length }) => length < JOINED_BYTES_MAX)) return void this.#socket.write(Buffer.concat(output));
    this.#socket.cork();
    for (const part of output) this.#socket.write(part);
    this.#socket.uncork();
  }

  #moveToOutput(bytes: number): void {
    this.#pendingBytes -= bytes;
    for (let rest = bytes; rest > 0; ) {
      const part = this.#pending.shift() as Uint8Array;
      if (part.length > rest) this.#pending.unshift(part.subarray(rest));
      this.#output.push(part.length > rest ? part.subarray(0, rest) : part);
      rest -= part.length;
    }
  }

  #read(bytes: Buffer): void {
    let rest = this.#buffered.length === 0 ? bytes : Buffer.concat([this.#buffered, bytes]);
    while (rest.length >= FRAME_HEAD_BYTES) {
      const end = FRAME_HEAD_BYTES + rest.readUIntBE(0, 3);
      if (rest.length < end) break;
      this.#frame(rest[3] ?? 0, rest[4] ?? 0, rest.readUInt32BE(5), rest.subarray(FRAME_HEAD_BYTES, end));
      rest = rest.subarray(end);
    }
    this.#buffered = rest;
    this.#send();
  }

  #frame(type: number, flags: number, stream: number, payload: Buffer): void {
    const isAcknowledged = (flags & ACKNOWLEDGED) !== 0;
    if (type === frame.data) this.#take(payload);
    else if (type === frame.windowUpdate)
      this.#windows[stream === 0 ? "connection" : "stream"] += payload.readUInt32BE();
    else if (type === frame.settings && !isAcknowledged) this.#settings(payload);
    else if (type === frame.ping && !isAcknowledged) this.#output.push(frameOf(frame.ping, ACKNOWLEDGED, 0, payload));
  }

  #settings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== INITIAL_WINDOW_SIZE) continue;
      const size = payload.readUInt32BE(at + 2);
      this.#windows.stream += size - this.#initialWindow;
      this.#initialWindow = size;
    }
    this.#output.push(frameOf(frame.settings, ACKNOWLEDGED, 0, Buffer.alloc(0)));
  }
}

/** Returns the connection preface, followed by the headers of the connection's only stream. */
function preface(path: string): Buffer {
  const largest = Buffer.alloc(6);
  largest.writeUInt16BE(INITIAL_WINDOW_SIZE);
  largest.writeUInt32BE(WINDOW_MAX, 2);
  const settings = frameOf(frame.settings, 0, 0, largest);
  const window = frameOf(frame.windowUpdate, 0, 0, uint32(WINDOW_MAX - WINDOW_BYTES));
  return Buffer.concat([PREFACE, settings, window, frameOf(frame.headers, END_HEADERS, STREAM, headers(path))]);
}

/** Encodes headers without Huffman coding and without the dynamic table (RFC 7541, section 6.2.2). */
function headers(path: string): Buffer {
  const all = [
    [":method", "POST"],
    [":scheme", "http"],
    [":authority", "control.plane"],
    [":path", path],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
  ] as const;
  return Buffer.concat(all.flatMap(([name, value]) => [Buffer.from([0]), short(name), short(value)]));
}

/** Encodes a string of fewer than 127 bytes. */
function short(text: string): Buffer {
  return Buffer.concat([Buffer.from([text.length]), Buffer.from(text)]);
}

function frameOf(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  return Buffer.concat([headOf(payload.length, type, flags, stream), payload]);
}

function headOf(length: number, type: number, flags: number, stream: number): Buffer {
  const head = Buffer.allocUnsafe(FRAME_HEAD_BYTES);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return head;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
