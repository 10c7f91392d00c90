import { constants, createServer as createHttp2Server, type Http2Server, type ServerHttp2Session } from "node:http2";
import { createServer, type Server as NetServer, type Socket } from "node:net";
import { callerInShare, callerOf, CallerQuota } from "#core/api";
import { err, type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import { methods, OWN_REQUESTS_HEADER, SHARE_HEADER } from "#core/rpc";
import { ByteStream } from "./byte-stream.ts";
import { closeCall } from "./close-call.ts";
import { FrameLimits } from "./frame-limits.ts";
import { RpcMemory } from "./memory.ts";
import { MessageTurns } from "./message-turns.ts";

/** A connection that was silent for a whole interval gets a ping. If the other side does not answer, all its streams end. */
const KEEPALIVE_INTERVAL_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5_000;
const CONNECTIONS_MAX = 16_384;
/** Further connections for addresses that have few, so that nodes can connect while a few addresses hold the rest. */
const CONNECTIONS_RESERVE = { each: 16, all: 2048 };
/** The maximum number of streams in one connection. */
const STREAMS_MAX = 1000;
const HEADER_BYTES_MAX = 8192;
const WARNING_INTERVAL_MS = 60_000;
/** The gRPC status code for an unknown method. */
const UNIMPLEMENTED = 12;

export interface RpcServerOptions {
  readonly nodeStream: (stream: ByteStream) => void;
  readonly nodeCall: (stream: ByteStream) => void;
  readonly disk: (stream: ByteStream) => void;
  readonly http: (stream: ByteStream) => void;
  readonly peer: (stream: ByteStream) => void;
  readonly tls?:
    | {
        secureRpc(listener: NetServer): void;
        isOwnAgent(socket: Socket): boolean;
        serverRegionsOf(socket: Socket): string[];
      }
    | undefined;
  readonly timers: Timers;
  readonly logger?: Logger;
  /** The setting `limits.rpc_max_conns_per_client`. With 0, only the limit on all connections applies. */
  readonly connectionsPerAddress: number;
}

const methodsByPath = new Map(
  Object.entries(methods).map(([name, { path }]) => [path as string, name as keyof typeof methods]),
);

/**
 * The RPC server on one address. It implements the part of gRPC that Drover needs: streams in both directions, without
 * compression. Existing gRPC packages are not used, because they let every stream buffer a whole message, with no limit
 * on the total.
 */
export class RpcServer {
  readonly #options: RpcServerOptions;
  readonly #listener: NetServer;
  readonly #quota: CallerQuota;
  readonly #memory = new RpcMemory();
  /** Servers have a separate memory quota, so that Raft keeps working when the nodes have used up theirs. */
  readonly #peerMemory = new RpcMemory();
  /** Input that waits has its own quota too, so that a flood leaves room for new streams and their requests. */
  readonly #backlogMemory = new RpcMemory();
  readonly #turns = new MessageTurns();
  readonly #peerTurns = new MessageTurns();
  readonly #frames = new FrameLimits();
  readonly #http2: Http2Server;
  readonly #sessions = new Set<ServerHttp2Session>();
  #nextWarningMs = 0;

  constructor(options: RpcServerOptions) {
    this.#options = options;
    this.#quota = new CallerQuota(
      options.connectionsPerAddress || CONNECTIONS_MAX,
      CONNECTIONS_MAX,
      CONNECTIONS_RESERVE,
    );
    this.#listener = createServer({ noDelay: true }, (socket) => this.#connected(socket));
    this.#listener.maxConnections = CONNECTIONS_MAX + CONNECTIONS_RESERVE.all;
    options.tls?.secureRpc(this.#listener);
    this.#http2 = createHttp2Server({
      settings: { maxConcurrentStreams: STREAMS_MAX, maxHeaderListSize: HEADER_BYTES_MAX },
      // `RpcMemory` limits the memory. Node's own limit is disabled, because it would refuse the streams of nodes that
      // read slowly.
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    this.#http2.on("session", (session) => this.#opened(session));
    this.#http2.on("sessionError", () => undefined);
  }

  /** Resolves with the port on which the server listens. */
  listen(host: string, port: number): Promise<Result<number>> {
    return new Promise((resolve) => {
      this.#listener.once("error", (error: NodeJS.ErrnoException) => resolve(notBound(host, port, error)));
      this.#listener.listen({ host, port }, () => {
        const bound = this.#listener.address();
        resolve(ok(typeof bound === "object" && bound !== null ? bound.port : port));
      });
    });
  }

  /** Ends all streams and closes the server. */
  close(): void {
    this.#listener.close();
    for (const session of this.#sessions) session.destroy();
  }

  #connected(socket: Socket): void {
    socket.on("error", () => undefined);
    const caller = callerOf(socket);
    if (!this.#quota.take(caller)) return void socket.destroy();
    socket.once("close", () => this.#quota.release(caller));
    this.#http2.emit("connection", socket);
  }

  #opened(session: ServerHttp2Session): void {
    const remoteAddress = session.socket.remoteAddress ?? "";
    const nodeMemory = this.#memory.connection(remoteAddress);
    const { timers, tls } = this.#options;
    const serverRegions = tls?.serverRegionsOf(session.socket) ?? [];
    // The servers of other regions may use only the method `peer`, whose handshake limits them further.
    const isOwnAgent = tls?.isOwnAgent(session.socket) ?? true;
    const peerMemory = tls && serverRegions.length === 0 ? nodeMemory : this.#peerMemory.connection(remoteAddress);
    const peerLimits = { memory: peerMemory, takeTurn: this.#peerTurns.connection() };
    const nodeLimits = {
      memory: nodeMemory,
      takeTurn: this.#turns.connection(),
      backlogMemory: this.#backlogMemory.connection(remoteAddress),
      writableHighWaterMark: 2,
    };
    const frames = this.#frames.connection(remoteAddress, () => this.#endFlood(session, remoteAddress));
    this.#sessions.add(session);
    session.once("close", () => this.#sessions.delete(session));
    keepAlive(session, timers);
    session.on("stream", (call, headers) => {
      const method = methodsByPath.get(headers[":path"] ?? "");
      call.on("error", () => undefined);
      if (!frames.admit("streams")) return;
      if (method === undefined || (method !== "peer" && !isOwnAgent))
        return call.respond({ "content-type": "application/grpc", "grpc-status": UNIMPLEMENTED }, { endStream: true });
      const limits = method === "peer" ? peerLimits : nodeLimits;
      const share = OWN_REQUESTS_HEADER in headers ? "node" : headers[SHARE_HEADER];
      const caller = method === "http" ? callerInShare(remoteAddress, share) : remoteAddress;
      const stream = ByteStream.accept(call, { remoteAddress: caller, ...limits, frames, timers, serverRegions });
      if (stream === undefined) return closeCall(call, constants.NGHTTP2_ENHANCE_YOUR_CALM);
      this.#options[method](stream);
    });
  }

  #endFlood(session: ServerHttp2Session, address: string): void {
    // With any other code, Node.js would send frames while it reads one, which is unsafe (see `closeCall`).
    session.destroy(new Error("the connection sent a flood"), constants.NGHTTP2_CANCEL);
    if (performance.now() < this.#nextWarningMs) return;
    this.#nextWarningMs = performance.now() + WARNING_INTERVAL_MS;
    const message = `closing RPC connections from ${address}, which sends a flood; if this goes on, block the address`;
    this.#options.logger?.log("warn", message, { address });
  }
}

/** Ends a connection whose other side does not answer. */
function keepAlive(session: ServerHttp2Session, timers: Timers): void {
  let timer: TimerHandle;
  let bytesRead = 0;
  const ping = (): void => {
    if (session.destroyed) return;
    // Skip the ping if there was input, which proves that the other side is alive. A ping costs as much as a heartbeat.
    if (session.socket.bytesRead > bytesRead) return wait();
    timer = timers.after(KEEPALIVE_TIMEOUT_MS, () => session.destroy());
    session.ping(() => {
      timer.cancel();
      wait();
    });
  };
  const wait = (): void => {
    if (session.destroyed) return;
    bytesRead = session.socket.bytesRead;
    timer = timers.after(KEEPALIVE_INTERVAL_MS, ping);
  };
  wait();
  session.once("close", () => timer.cancel());
}

function notBound(host: string, port: number, error: NodeJS.ErrnoException): Result<number> {
  const isTaken = error.code === "EADDRINUSE";
  return err("io", `RPC address ${host}:${port}: ${error.message}`, {
    cause: error,
    hint: isTaken
      ? "another process holds the port; choose one with -rpc-port or ports.rpc"
      : "check bind_addr in the configuration",
  });
}
