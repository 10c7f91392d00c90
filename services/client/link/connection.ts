import { createRequire } from "node:module";
import type { SecureContext } from "node:tls";
import type { Client, ClientDuplexStream, ServiceError, VerifyOptions } from "@grpc/grpc-js";
import { MESSAGE_BYTES_MAX, type Method, REQUEST_BYTES_MAX } from "#core/rpc";

/** The interval between pings. If the server does not answer a ping in time, the connection is closed. */
const KEEPALIVE_INTERVAL_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5_000;
const RECONNECT_FIRST_MS = 250;
const RECONNECT_MAX_MS = 5_000;

/** A stream of messages that are not decoded yet. */
export type ByteStream = ClientDuplexStream<Buffer, Buffer>;

export interface LinkTls {
  /** Returns the TLS settings. It is called for each connection, because certificates can be reloaded. */
  toServer(): Required<VerifyOptions> & { readonly secureContext: SecureContext; readonly servername: string };
}

type Headers = Readonly<Record<string, string>>;

const asIs = (bytes: Buffer): Buffer => bytes;

/**
 * The connections to one server. The first one is for the node stream, and the second for large or long answers, so
 * that logs never delay a heartbeat. Each is opened when it is first used.
 */
export class Connections {
  readonly address: string;
  readonly #tls: LinkTls | undefined;
  #control: Client | undefined;
  #data: Client | undefined;

  constructor(address: string, tls?: LinkTls) {
    this.#tls = tls;
    this.address = address;
  }

  control(method: Method): ByteStream {
    this.#control ??= connect(this.address, this.#tls);
    return open(this.#control, method);
  }

  /** Resolves to true when the server has completed the handshake, or to false when these connections are closed. */
  async connected(): Promise<boolean> {
    const channel = (this.#control ??= connect(this.address, this.#tls)).getChannel();
    const { READY, SHUTDOWN } = grpc().connectivityState;
    // The library's `waitForReady` is not used, because it asks a channel to connect even after it was closed.
    channel.getConnectivityState(true);
    for (;;) {
      const state = channel.getConnectivityState(false);
      if (state === READY || state === SHUTDOWN) return state === READY;
      await new Promise((resolve) => channel.watchConnectivityState(state, Infinity, resolve));
    }
  }

  data(method: Method, headers: Headers = {}): ByteStream {
    this.#data ??= connect(this.address, this.#tls);
    return open(this.#data, method, headers);
  }

  close(): void {
    this.#control?.close();
    this.#data?.close();
  }
}

/** Simulated connections have no handshake, so they lack `connected`. */
export type ServerConnections = Omit<Connections, "connected"> & Partial<Pick<Connections, "connected">>;

type Grpc = typeof import("@grpc/grpc-js");
const load = createRequire(import.meta.url);

/** The package is loaded on demand, because the client inside a lone server never needs it. */
function grpc(): Grpc {
  return load("@grpc/grpc-js") as Grpc;
}

function connect(address: string, tls: LinkTls | undefined): Client {
  const { Client, credentials } = grpc();
  const secure = tls?.toServer();
  const channel = secure
    ? credentials.createFromSecureContext(secure.secureContext, secure)
    : credentials.createInsecure();
  return new Client(address, channel, {
    ...(secure && { "grpc.ssl_target_name_override": secure.servername }),
    "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
    "grpc.max_send_message_length": REQUEST_BYTES_MAX,
    "grpc.keepalive_time_ms": KEEPALIVE_INTERVAL_MS,
    "grpc.keepalive_timeout_ms": KEEPALIVE_TIMEOUT_MS,
    "grpc.initial_reconnect_backoff_ms": RECONNECT_FIRST_MS,
    "grpc.max_reconnect_backoff_ms": RECONNECT_MAX_MS,
    // Without this option, two clients for the same address would share a connection.
    "grpc.use_local_subchannel_pool": 1,
  });
}

function open(client: Client, { path }: Method, headers: Headers = {}): ByteStream {
  return client.makeBidiStreamRequest(path, asIs, asIs, grpc().Metadata.fromHttp2Headers(headers));
}

/** Returns the reason of an error without the text that gRPC adds to it. */
export function reasonOf(error: Error): string {
  const details = (error as ServiceError).details || error.message;
  return /Last error: (?:Error: )?(.*?)\.? Resolution note:/.exec(details)?.[1] ?? details;
}
