/**
 * The part of gRPC that ADS needs: streams in both directions, without compression
 * (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
 */
import type { Duplex } from "node:stream";
import { slicesOf } from "#core/base";
import { Connection } from "./connection.ts";
import { headerBlock } from "./header-blocks.ts";
import type { Pace } from "./pace.ts";

/** The size of the head that gRPC sends before each message. It holds a compression flag and the length. */
const HEAD_BYTES = 5;
const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;
/** One packet can hold thousands of messages, each of which may cause work on the whole configuration. */
const STEP_MESSAGES_MAX = 4;
const STATUS_LENGTH_MAX = 1000;
const NO_BYTES: Buffer = Buffer.alloc(0);
const responseHeaders = { ":status": "200", "content-type": "application/grpc" };
const ACCEPTED = headerBlock(responseHeaders);

export const grpcStatus = { invalidArgument: 3, permissionDenied: 7, resourceExhausted: 8, unimplemented: 12 } as const;
type GrpcStatus = (typeof grpcStatus)[keyof typeof grpcStatus];

interface CallListener {
  /** Gets a few of the messages that arrive together at once. */
  readonly received: (messages: readonly Buffer[]) => void;
  readonly closed: () => void;
  readonly messageBytesMax: () => number;
}

interface GrpcPorts {
  /** Must accept each call or let it fail. */
  readonly called: (path: string, call: GrpcCall) => void;
  /** Is told of an unexpected exception, which ends only the connection whose input has caused it. */
  readonly failed: (thrown: unknown) => void;
  readonly pace: Pace;
}

export class GrpcServer {
  readonly #ports: GrpcPorts;
  readonly #sockets = new Set<Duplex>();
  #isClosed = false;

  constructor(ports: GrpcPorts) {
    this.#ports = ports;
  }

  /** Serves a paused connection, whose errors the caller handles. */
  serve(socket: Duplex): void {
    if (this.#isClosed) return void socket.destroy();
    this.#sockets.add(socket.on("close", () => this.#sockets.delete(socket)));
    const { called, failed, pace } = this.#ports;
    const requested = (connection: Connection, id: number, path: string): void =>
      called(path, new GrpcCall(connection, id));
    new Connection(socket, { requested, failed, pace }).start();
  }

  /** Ends all connections, and refuses later ones. */
  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
  }
}

export class GrpcCall {
  readonly #connection: Connection;
  readonly #id: number;
  #isAccepted = false;
  #isOpen = true;
  /** The head or the message that is arriving, and how many of its bytes have arrived. */
  #part = NO_BYTES;
  #filled = 0;
  /** The length of the next message. It is undefined until the head of that message is complete. */
  #messageBytes: number | undefined;

  constructor(connection: Connection, id: number) {
    this.#connection = connection;
    this.#id = id;
  }

  accept({ received, closed, messageBytesMax }: CallListener): void {
    this.#isAccepted = true;
    this.#connection.accept(this.#id, ACCEPTED, {
      received: (piece) => {
        const messages = this.#messagesEndingIn(piece, Math.min(messageBytesMax(), MESSAGE_BYTES_MAX));
        for (const part of slicesOf(messages, STEP_MESSAGES_MAX))
          this.#connection.defer(() => this.#isOpen && received(part));
      },
      closed: () => {
        this.#isOpen = false;
        closed();
      },
    });
  }

  send(message: Buffer): void {
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head[0] = 0;
    head.writeUInt32BE(message.length, 1);
    this.#connection.send(this.#id, head, message);
  }

  /** Ends the call with an error. An accepted call is reported as closed before this returns. */
  fail(code: GrpcStatus, reason: string): void {
    if (!this.#isOpen) return;
    // The round trip through a Buffer replaces lone surrogates, on which `encodeURIComponent` would throw.
    const message = encodeURIComponent(Buffer.from(reason.slice(0, STATUS_LENGTH_MAX)).toString());
    const status = { "grpc-status": String(code), "grpc-message": message };
    this.#connection.end(this.#id, headerBlock(this.#isAccepted ? status : { ...responseHeaders, ...status }));
  }

  #messagesEndingIn(piece: Buffer, bytesMax: number): Buffer[] {
    const messages: Buffer[] = [];
    for (let at = 0; at < piece.length || this.#messageBytes === 0; ) {
      const wanted = this.#messageBytes ?? HEAD_BYTES;
      const end = Math.min(piece.length, at + wanted - this.#filled);
      const whole = this.#joined(piece.subarray(at, end), wanted);
      at = end;
      if (!whole) break;
      if (this.#messageBytes === undefined) this.#readHead(whole, bytesMax);
      else {
        messages.push(whole);
        this.#messageBytes = undefined;
      }
      if (!this.#isOpen) return [];
    }
    return messages;
  }

  /**
   * Returns `wanted` bytes as soon as they have arrived. Bytes that must wait are copied, because a reference to even
   * one byte would keep a whole network packet in memory.
   */
  #joined(bytes: Buffer, wanted: number): Buffer | undefined {
    if (bytes.length === wanted) return bytes;
    if (this.#filled === 0) this.#part = Buffer.allocUnsafeSlow(wanted);
    this.#filled += bytes.copy(this.#part, this.#filled);
    if (this.#filled < wanted) return undefined;
    const whole = this.#part;
    this.#part = NO_BYTES;
    this.#filled = 0;
    return whole;
  }

  #readHead(head: Buffer, bytesMax: number): void {
    const bytes = head.readUInt32BE(1);
    if (head[0] !== 0) this.fail(grpcStatus.unimplemented, "compressed messages are not supported");
    else if (bytes > bytesMax)
      this.fail(grpcStatus.resourceExhausted, `a message has ${bytes} bytes, and at most ${bytesMax} are allowed`);
    else this.#messageBytes = bytes;
  }
}
