import { Duplex, Writable } from "node:stream";
import { isNodeCaller } from "#core/api";
import type { ByteStream } from "./byte-stream.ts";

/**
 * The maximum number of tunnelled connections from agents that do not run a server. It is high because templates keep
 * connections open for their blocking queries. The nodes' own tunnels and those of other callers are counted apart.
 */
const TUNNELS_MAX = 8_192;
/**
 * Above this number of tunnels, blocking queries for services are refused, and nodes poll instead. The remaining
 * tunnels are reserved for DNS and commands.
 */
const WAITING_TUNNELS_MAX = 7_168;
/** A real socket delivers at most this much at once. */
const PIECE_BYTES = 64 * 1024;
const WAITS_FOR_SERVICES = /^GET \/v1\/service\S*[?&]index=[1-9]/;

/** Passes HTTP connections that arrive inside RPC streams to an HTTP server, which treats them like sockets. */
export class HttpTunnel {
  readonly #connected: (socket: Duplex) => void;
  readonly #open = { nodes: 0, others: 0 };

  constructor(connected: (socket: Duplex) => void) {
    this.#connected = connected;
  }

  accept(stream: ByteStream): void {
    const kind = isNodeCaller(stream.remoteAddress) ? "nodes" : "others";
    if (this.#open[kind] >= TUNNELS_MAX) return void stream.end();
    this.#open[kind]++;
    // A write is complete only when the caller has taken it, or the HTTP server's limits on unread answers would not apply.
    const outgoing = new Writable({
      write: (bytes: Buffer, _encoding, done) => (stream.writable ? void stream.write(bytes, () => done()) : done()),
      final(done) {
        stream.end();
        done();
      },
    });
    // The HTTP server needs the address of the caller, because it limits what each address may use.
    const { remoteAddress } = stream;
    const socket = Object.assign(Duplex.from({ readable: stream, writable: outgoing }), { remoteAddress });
    readInPieces(socket);
    stream.on("cancelled", () => socket.destroy());
    socket.on("error", () => undefined);
    socket.once("close", () => {
      this.#open[kind]--;
      // An answer that the HTTP server has given up on must not stay in memory.
      if (outgoing.writableLength >= outgoing.writableHighWaterMark) stream.destroy();
      else stream.end();
    });
    this.#connected(socket);
    if (this.#open[kind] <= WAITING_TUNNELS_MAX) return;
    socket.once("data", (start: Buffer) => {
      if (WAITS_FOR_SERVICES.test(start.toString("latin1"))) socket.destroy();
    });
  }
}

/** Divides large messages, because the HTTP parser cannot be stopped within the body chunks of one piece. */
function readInPieces(socket: Duplex): void {
  const push = socket.push.bind(socket);
  socket.push = (message: Buffer | null): boolean => {
    let rest = message;
    for (; rest && rest.length > PIECE_BYTES; rest = rest.subarray(PIECE_BYTES)) push(rest.subarray(0, PIECE_BYTES));
    return push(rest);
  };
}
