import { type ClientHttp2Session, connect } from "node:http2";
import type { Socket } from "node:net";
import type { Timers } from "#core/base";
import { methods } from "#core/rpc";
import { splitAddress } from "./address.ts";
import { OutgoingStream } from "./outgoing-stream.ts";

/** A connection is closed if a ping is still unanswered when the next one is due. */
const PING_INTERVAL_MS = 4000;
const IDLE_PINGS = 8;
/**
 * The maximum number of streams in one connection. The other side limits the streams and the memory of each connection,
 * so further streams get a new connection.
 */
const STREAMS_PER_CONNECTION = 500;

interface Connection {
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
  readonly #dial: (host: string, port: number) => Socket;
  readonly #open = new Set<Connection>();

  constructor(timers: Timers, dial: (host: string, port: number) => Socket) {
    this.#timers = timers;
    this.#dial = dial;
  }

  /** Throws if the address is malformed. */
  openStream(address: string, lane: string): OutgoingStream {
    const key = `${lane} ${address}`;
    const connection = [...this.#open].find((each) => each.key === key && hasRoom(each)) ?? this.#connect(key, address);
    const headers = { ":method": "POST", ":path": methods.peer.path, "content-type": "application/grpc" };
    const call = connection.session.request(headers);
    connection.streams++;
    connection.idlePings = 0;
    call.once("close", () => connection.streams--);
    return new OutgoingStream(call);
  }

  close(): void {
    for (const { session } of this.#open) session.destroy();
  }

  #connect(key: string, address: string): Connection {
    const { host, port } = splitAddress(address);
    const socket = this.#dial(host, port);
    const session = connect("http://server", {
      createConnection: () => socket,
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    const connection = { key, session, streams: 0, idlePings: 0 };
    this.#open.add(connection);
    session.on("error", () => undefined).once("close", () => this.#open.delete(connection));
    this.#keepAlive(connection, socket);
    return connection;
  }

  #keepAlive(connection: Connection, socket: Socket): void {
    const { session } = connection;
    let isAnswered = true;
    const check = (): void => {
      const isIdle = connection.streams === 0 && ++connection.idlePings > IDLE_PINGS;
      if (!isAnswered || isIdle || session.connecting || session.destroyed) return void socket.destroy();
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
