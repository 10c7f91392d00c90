/**
 * Minimal clients for Drover and etcd. The clients share two processors with the servers, so their cost affects the
 * result. Node's own clients would favor Drover, because the HTTP/2 client that etcd needs is much slower than the
 * HTTP/1.1 client. Both clients here send each request with a single write to the socket.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { framed } from "#server/rpc";

/** Resolves when the server has confirmed the write. Only one write may be in flight at a time. */
export type Writer = (key: string, value: string) => Promise<void>;

interface Protocol {
  readonly greeting: Buffer;
  request(key: string, value: string): Buffer | string;
  /** Reads one message, and returns its length, or 0 if it is incomplete. Throws if the write has failed. */
  read(input: Buffer, confirm: () => void, send: (bytes: Buffer) => void): number;
}

export async function openWriter(url: string, protocol: Protocol): Promise<Writer> {
  const { hostname: host, port } = new URL(url);
  const socket = connect({ host, port: Number(port), noDelay: true });
  await once(socket, "connect");
  let open: { resolve(): void; reject(error: Error): void } | undefined;
  let input: Buffer = Buffer.alloc(0);
  const [confirm, send] = [() => open?.resolve(), (bytes: Buffer) => void socket.write(bytes)];
  socket.on("error", (error) => open?.reject(error)).on("close", () => open?.reject(new Error(`${url} has hung up`)));
  socket.on("data", (piece: Buffer) => {
    input = input.length === 0 ? piece : Buffer.concat([input, piece]);
    try {
      for (let length = -1; length !== 0; input = input.subarray(length)) length = protocol.read(input, confirm, send);
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
  send(protocol.greeting);
  return (key, value) =>
    new Promise((resolve, reject) => {
      open = { resolve, reject };
      socket.write(protocol.request(key, value), (error) => error && reject(error));
    });
}

/** Writes variables to Drover, as JSON over HTTP/1.1. */
export class VariablePuts implements Protocol {
  readonly greeting = Buffer.alloc(0);

  request(key: string, value: string): string {
    const body = JSON.stringify({ Items: { value } });
    return `PUT /v1/var/${key} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  }

  read(input: Buffer, confirm: () => void): number {
    const end = input.indexOf("\r\n\r\n");
    if (end < 0) return 0;
    const head = input.toString("latin1", 0, end + 4);
    if (!head.startsWith("HTTP/1.1 200")) throw new Error(`Drover answered ${input.toString()}`);
    const length = head.length + Number(/content-length: (\d+)/i.exec(head)?.[1]);
    if (input.length < length) return 0;
    confirm();
    return length;
  }
}

/** The frames and flags of HTTP/2 (RFC 9113, section 6). */
const [DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, ACKNOWLEDGE, END_HEADERS] = [1, 1, 4];
const FRAME_HEAD_BYTES = 9;

const PUT_HEADERS = [
  [":method", "POST"],
  [":scheme", "http"],
  [":authority", "etcd"],
  [":path", "/etcdserverpb.KV/Put"],
  ["content-type", "application/grpc"],
  ["te", "trailers"],
];
/**
 * The first request adds the headers to the connection's HPACK table, and later ones refer to it (RFC 7541, section 6).
 */
const FIRST_HEADERS = Buffer.from(
  PUT_HEADERS.flatMap((texts) => [0x40, ...texts.flatMap((text) => [text.length, ...Buffer.from(text)])]),
);
const LATER_HEADERS = Buffer.from(PUT_HEADERS.map((_, at) => 0x80 + 61 + PUT_HEADERS.length - at));

/** Writes keys to etcd with gRPC, its native protocol. Its JSON gateway would be slower. */
export class EtcdPuts implements Protocol {
  readonly greeting = Buffer.concat([
    Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
    frame(SETTINGS, 0, 0, Buffer.alloc(0)),
    frame(WINDOW_UPDATE, 0, 0, Buffer.of(0x40, 0, 0, 0)),
  ]);
  #stream = -1;
  #hasAnswer = false;

  request(key: string, value: string): Buffer {
    this.#stream += 2;
    this.#hasAnswer = false;
    return Buffer.concat([
      frame(HEADERS, END_HEADERS, this.#stream, this.#stream === 1 ? FIRST_HEADERS : LATER_HEADERS),
      frame(DATA, END_STREAM, this.#stream, framed([Buffer.from(field(1, key) + field(2, value), "latin1")])),
    ]);
  }

  read(input: Buffer, confirm: () => void, send: (bytes: Buffer) => void): number {
    const length = input.length < FRAME_HEAD_BYTES ? Infinity : FRAME_HEAD_BYTES + input.readUIntBE(0, 3);
    if (input.length < length) return 0;
    const [type, flags] = [input.readUInt8(3), input.readUInt8(4)];
    if (type === SETTINGS && flags !== ACKNOWLEDGE) send(frame(type, ACKNOWLEDGE, 0, Buffer.alloc(0)));
    if (type === PING) send(frame(type, ACKNOWLEDGE, 0, input.subarray(FRAME_HEAD_BYTES, length)));
    this.#hasAnswer ||= type === DATA;
    const isEnd = type === HEADERS && (flags & END_STREAM) !== 0;
    // A call that has failed ends without a message.
    if (type === RESET || type === GO_AWAY || (isEnd && !this.#hasAnswer)) throw new Error("etcd has refused a write");
    if (isEnd) confirm();
    return length;
  }
}

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.set([type, flags], 3);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, FRAME_HEAD_BYTES);
  return bytes;
}

/** Encodes an ASCII string of less than 16 KiB as a protobuf field. */
function field(number: number, text: string): string {
  return String.fromCharCode((number << 3) | 2, 0x80 | (text.length & 0x7f), text.length >> 7) + text;
}
