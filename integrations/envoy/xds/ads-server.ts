import { chmodSync, rmSync } from "node:fs";
import { createServer, type Server as NetServer, type Socket } from "node:net";
import {
  type ConnectionInjector,
  type handleBidiStreamingCall,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  status,
  type ServiceDefinition,
} from "@grpc/grpc-js";
import { err, failureOf, type Logger, ok, type Result, type Timers } from "#core/base";
import { type ResourceKind, typeUrls } from "../resources/common.ts";
import { AdmissionQueue } from "./admission-queue.ts";
import { deltaBytes, prepare } from "./prepared.ts";
import { readDelta, readWhole } from "./requests.ts";
import { DeltaStream, type KindStatus, type ResourceSet, type StreamResponse } from "./stream.ts";
import { WholeStream, type WholeResponse } from "./whole-stream.ts";
import { textField } from "./wire.ts";

/**
 * The maximum number of simultaneous streams. Further ones are refused and must try again, so that many reconnecting
 * Envoys do not slow down those that are being served.
 */
const STREAMS_MAX = 10_000;
/** Connections beyond this number are closed without an answer. */
const CONNECTIONS_MAX = 2 * STREAMS_MAX;
const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The settings of the gRPC server. Its statistics (channelz) are switched off: nobody reads them, and they cost time
 * when many Envoys reconnect.
 */
const serverOptions = {
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.enable_channelz": 0,
};

type Stream = ServerDuplexStream<Buffer, Buffer>;

export interface AdsServerOptions {
  readonly logger: Logger;
  readonly timers: Timers;
  /** The only node that may use this server. If undefined, every node may. */
  readonly onlyNode?: string;
  readonly streamsMax?: number;
  /** Called when a node's Envoy connects, disconnects, accepts or refuses something. */
  readonly changed: (nodeId: string) => void;
}

/** The state of a node's Envoy as its control plane knows it. */
export interface NodeStatus {
  readonly isConnected: boolean;
  readonly kinds: Readonly<Record<ResourceKind, KindStatus>> | undefined;
}

const kinds = Object.keys(typeUrls) as ResourceKind[];
const kindOfType = new Map(kinds.map((kind) => [typeUrls[kind] as string, kind]));

interface Session {
  readonly update: (resources: ResourceSet) => void;
  readonly status: (kind: ResourceKind) => KindStatus;
  /**
   * Returns the accepted version of a resource. This function is undefined for the state-of-the-world protocol, which
   * does not version individual resources.
   */
  readonly acceptedVersion: ((kind: ResourceKind, name: string) => string | undefined) | undefined;
}

/**
 * The server for Envoy's aggregated discovery service (ADS,
 * https://www.envoyproxy.io/docs/envoy/latest/api-docs/xds_protocol). It sends each Envoy the resources of its node, in
 * dependency order.
 */
export class AdsServer {
  readonly #options: AdsServerOptions;
  readonly #server = new Server(serverOptions);
  readonly #injector: ConnectionInjector;
  readonly #listener: NetServer;
  readonly #admissionQueue: AdmissionQueue;
  readonly #resources = new Map<string, ResourceSet>();
  readonly #sessions = new Map<string, Set<Session>>();
  #streams = 0;

  constructor(options: AdsServerOptions) {
    this.#options = options;
    this.#server.addService(service, {
      delta: this.#guarded((stream, configured) => this.#delta(stream, configured)),
      whole: this.#guarded((stream, configured) => this.#whole(stream, configured)),
    });
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    this.#admissionQueue = new AdmissionQueue(options.timers);
    this.#listener = createServer({ pauseOnConnect: true }, (socket) => this.accept(socket));
    this.#listener.maxConnections = CONNECTIONS_MAX;
  }

  /** Listens on a Unix socket that only its owner can open. */
  listen(socketPath: string): Promise<Result<void>> {
    rmSync(socketPath, { force: true });
    return new Promise((resolve) => {
      this.#listener.once("error", (error) =>
        resolve(err("io", `control plane socket ${socketPath}: ${error.message}`, { cause: error })),
      );
      this.#listener.listen(socketPath, () => {
        chmodSync(socketPath, 0o600);
        resolve(ok(undefined));
      });
    });
  }

  /** Serves a paused connection that the caller has accepted. */
  accept(socket: Socket): void {
    this.#admissionQueue.take(socket, () => {
      this.#injector.injectConnection(socket);
      socket.resume();
    });
  }

  /** Replaces the resources of a node, and sends the changes to its Envoy. */
  set(nodeId: string, resources: ResourceSet): void {
    this.#resources.set(nodeId, resources);
    for (const session of this.#sessions.get(nodeId) ?? []) session.update(resources);
  }

  status(nodeId: string): NodeStatus {
    const [session] = this.#sessions.get(nodeId) ?? [];
    return {
      isConnected: session !== undefined,
      kinds: session && (Object.fromEntries(kinds.map((kind) => [kind, session.status(kind)])) as NodeStatus["kinds"]),
    };
  }

  /** Returns the version of a resource that the node's Envoy has accepted. */
  acceptedVersion(nodeId: string, kind: ResourceKind, name: string): string | undefined {
    const [session] = this.#sessions.get(nodeId) ?? [];
    return session?.acceptedVersion?.(kind, name);
  }

  close(): void {
    this.#listener.close();
    this.#server.forceShutdown();
  }

  /** Wraps a stream handler so that it enforces the limit on streams and reports to the admission queue. */
  #guarded(serve: (stream: Stream, configured: () => void) => void): handleBidiStreamingCall<Buffer, Buffer> {
    return (stream) => {
      const leave = this.#admissionQueue.opened();
      stream.once("close", leave);
      stream.on("error", () => undefined);
      if (this.#streams >= (this.#options.streamsMax ?? STREAMS_MAX))
        return fail(stream, status.RESOURCE_EXHAUSTED, "too many streams");
      this.#streams++;
      stream.once("close", () => this.#streams--);
      serve(stream, leave);
    };
  }

  #delta(stream: Stream, configured: () => void): void {
    const delta = new DeltaStream();
    const write = (responses: readonly StreamResponse[]): void => {
      for (const response of responses) stream.write(deltaBytes(response));
    };
    const session: Session = {
      update: (resources) => write(delta.update(resources)),
      status: (kind) => delta.status(kind),
      acceptedVersion: (kind, name) => delta.acceptedVersion(kind, name),
    };
    const admit = this.#admission(stream, session);
    stream.on("data", (bytes: Buffer) => {
      const request = parsed(stream, () => readDelta(bytes));
      if (!request) return;
      const kind = kindOfType.get(request.typeUrl);
      const nodeId = admit(request.nodeId);
      if (nodeId === undefined || kind === undefined) return;
      if (request.refusal !== undefined) this.#refused(nodeId, kind, request.refusal);
      write(
        delta.request({
          kind,
          subscribe: request.subscribe,
          unsubscribe: request.unsubscribe,
          known: request.known,
          nonce: request.nonce,
          refusal: request.refusal,
        }),
      );
      if (session.status("listener").isCurrent) configured();
      this.#options.changed(nodeId);
    });
  }

  #whole(stream: Stream, configured: () => void): void {
    const whole = new WholeStream();
    const write = (responses: readonly WholeResponse[]): void => {
      for (const response of responses) stream.write(wholeBytes(response));
    };
    const session: Session = {
      update: (resources) => write(whole.update(resources)),
      status: (kind) => whole.status(kind),
      acceptedVersion: undefined,
    };
    const admit = this.#admission(stream, session);
    stream.on("data", (bytes: Buffer) => {
      const request = parsed(stream, () => readWhole(bytes));
      if (!request) return;
      const kind = kindOfType.get(request.typeUrl);
      const nodeId = admit(request.nodeId);
      if (nodeId === undefined || kind === undefined) return;
      if (request.refusal !== undefined) this.#refused(nodeId, kind, request.refusal);
      write(
        whole.request({
          kind,
          names: request.names,
          version: request.version,
          nonce: request.nonce,
          refusal: request.refusal,
        }),
      );
      if (session.status("listener").isCurrent) configured();
      this.#options.changed(nodeId);
    });
  }

  /**
   * Returns a function that identifies the stream's node, which names itself in the first message. If `onlyNode` names
   * a different node, the stream is refused.
   */
  #admission(stream: Stream, session: Session): (nodeId: string | undefined) => string | undefined {
    let known: string | undefined;
    return (named) => {
      if (known !== undefined) return known;
      const { onlyNode } = this.#options;
      if (named === undefined || named === "" || (onlyNode !== undefined && named !== onlyNode)) {
        fail(stream, status.PERMISSION_DENIED, `this socket belongs to node ${JSON.stringify(onlyNode ?? "")}`);
        return undefined;
      }
      known = named;
      this.#join(stream, named, session);
      return named;
    };
  }

  #join(stream: Stream, nodeId: string, session: Session): void {
    const sessions = this.#sessions.get(nodeId) ?? new Set();
    this.#sessions.set(nodeId, sessions.add(session));
    stream.once("close", () => {
      sessions.delete(session);
      if (sessions.size === 0) this.#sessions.delete(nodeId);
      this.#options.changed(nodeId);
    });
    const resources = this.#resources.get(nodeId);
    if (resources) session.update(resources);
  }

  #refused(nodeId: string, kind: ResourceKind, reason: string): void {
    this.#options.logger.log("error", `Envoy refused a ${kind}`, { node: nodeId, reason });
  }
}

/** Reads a message. An invalid message ends its stream, but not the server. */
function parsed<T>(stream: Stream, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    fail(stream, status.INVALID_ARGUMENT, failureOf(error).message);
    return undefined;
  }
}

function fail(stream: Stream, code: status, details: string): void {
  stream.emit("error", { code, details });
}

/** Encodes a `DiscoveryResponse`. Its fields are version_info (1), resources (2), type_url (4) and nonce (5). */
function wholeBytes({ kind, version, nonce, resources }: WholeResponse): Buffer {
  return Buffer.concat([
    textField(1, version),
    ...resources.map((resource) => prepare(resource).whole),
    textField(4, typeUrls[kind]),
    textField(5, nonce),
  ]);
}

const asIs = (bytes: Buffer): Buffer => bytes;
const ADS = "/envoy.service.discovery.v3.AggregatedDiscoveryService";
const bidirectional = {
  requestStream: true,
  responseStream: true,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
} as const;

const service: ServiceDefinition = {
  delta: { path: `${ADS}/DeltaAggregatedResources`, ...bidirectional },
  whole: { path: `${ADS}/StreamAggregatedResources`, ...bidirectional },
};
