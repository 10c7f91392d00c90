import { type ClientHttp2Session, connect } from "node:http2";
import { createConnection, type Socket } from "node:net";
import type { Timers } from "#core/base";
import { methods } from "#core/rpc";
import { splitAddress } from "./address.ts";
import { OutgoingStream } from "./outgoing-stream.ts";

/** A connection is closed if a ping is still unanswered when the next one is due. */
const PING_INTERVAL_MS = 4000;
const IDLE_PINGS = 8;
/**
 * The number of pings after which an idle connection to another region is closed. They add up to an hour, because
 * opening a new connection takes four slow round trips.
 */
const WAN_IDLE_PINGS = 900;
/** The flow control window between regions. With HTTP/2's default, every 64 KiB would take a round trip. */
export const WAN_WINDOW_BYTES = 1024 * 1024;
/**
 * The maximum number of streams in one connection. The other side limits the streams and the memory of each connection,
 * so further streams get a new connection.
 */
const STREAMS_PER_CONNECTION = 500;

/** Adds TLS to a socket, if the agent uses it. `otherRegion` is undefined for a server of this region. */
type Secure = (tcp: Socket, otherRegion: string | undefined) => Socket;

interface Connection {
  readonly idlePingsMax: number;
  readonly key: string;
  readonly session: ClientHttp2Session;
  streams: number;
  idlePings: number;
}

/**
 * The HTTP/2 connections to other servers. Each lane (a kind of traffic) has its own connections, so that large
 * transfers do not delay other traffic.
 */
export class Connections {
  readonly #timers: Timers;
  readonly #secure: Secure;
  readonly #open = new Set<Connection>();

  constructor(timers: Timers, secure: Secure) {
    this.#timers = timers;
    this.#secure = secure;
  }

  /** Throws if the address is malformed. */
  openStream(address: string, lane: string, otherRegion?: string): OutgoingStream {
    const key = `${lane} ${address} ${otherRegion ?? ""}`;
    const connection =
      [...this.#open].find((each) => each.key === key && hasRoom(each)) ?? this.#connect(key, address, otherRegion);
    const headers = { ":method": "POST", ":path": methods.peer.path, "content-type": "application/grpc" };
    // Node.js ends a stream regularly before it cancels it, so the other side would take a part of the messages for all
    // of them. With this option, the end is a frame of its own, which Node.js leaves out when it cancels the stream.
    const call = connection.session.request(headers, { waitForTrailers: true });
    connection.streams++;
    connection.idlePings = 0;
    call.once("close", () => connection.streams--);
    return new OutgoingStream(call, connection);
  }

  close(): void {
    for (const { session } of this.#open) session.destroy();
  }

  #connect(key: string, address: string, otherRegion: string | undefined): Connection {
    const tcp = createConnection({ ...splitAddress(address), noDelay: true });
    const socket = this.#secure(tcp, otherRegion);
    const isWan = otherRegion !== undefined;
    const session = connect("http://server", {
      createConnection: () => socket,
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
      ...(isWan && { settings: { initialWindowSize: WAN_WINDOW_BYTES } }),
    });
    if (isWan) session.once("connect", () => session.destroyed || session.setLocalWindowSize(WAN_WINDOW_BYTES));
    const connection = { key, session, streams: 0, idlePings: 0, idlePingsMax: isWan ? WAN_IDLE_PINGS : IDLE_PINGS };
    this.#open.add(connection);
    session.on("error", () => undefined).once("close", () => this.#open.delete(connection));
    this.#keepAlive(connection, tcp);
    return connection;
  }

  #keepAlive(connection: Connection, tcp: Socket): void {
    const { session } = connection;
    let isAnswered = true;
    const check = (): void => {
      const isIdle = connection.streams === 0 && ++connection.idlePings > connection.idlePingsMax;
      // Reset the connection, because the kernel would keep sending after an ordinary close. A write that has been
      // reported as failed could then arrive when the network recovers, and undo a later write.
      if (!isAnswered && !tcp.destroyed && !session.closed && !session.destroyed) return void tcp.resetAndDestroy();
      if (!isAnswered || isIdle || session.connecting || session.destroyed) return void tcp.destroy();
      isAnswered = false;
      session.ping((error) => (isAnswered = !error));
      timer = this.#timers.after(PING_INTERVAL_MS, check);
    };
    let timer = this.#timers.after(PING_INTERVAL_MS, check);
    session.once("close", () => timer.cancel());
  }
}

function hasRoom({ session, streams }: Connection): boolean {
  return !session.closed && !session.destroyed && streams < STREAMS_PER_CONNECTION;
}
