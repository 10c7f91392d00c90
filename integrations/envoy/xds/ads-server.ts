import { chmodSync, rmSync } from "node:fs";
import { createServer, type Server as NetServer } from "node:net";
import type { Duplex } from "node:stream";
import { err, failureOf, type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import { Pace } from "../grpc/pace.ts";
import { type GrpcCall, GrpcServer, grpcStatus } from "../grpc/server.ts";
import { type ResourceKind, typeUrls } from "../resources/common.ts";
import { AdmissionQueue } from "./admission-queue.ts";
import { allowanceFor, baseAllowance } from "./allowance.ts";
import { deltaBytes, prepare } from "./prepared.ts";
import { type DeltaAsked, type DiscoveryAsked, readDelta, readWhole, type WholeAsked } from "./requests.ts";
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
/** The client decides how often it refuses something, so it could otherwise fill the disk through the log. */
const LOG_LINES_MAX = 10;
const LOG_PERIOD_MS = 60_000;
const ADS = "/envoy.service.discovery.v3.AggregatedDiscoveryService";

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

/** One stream of either protocol. */
interface Session<Asked extends DiscoveryAsked = DiscoveryAsked> {
  readonly read: (bytes: Buffer, bytesMax: number) => Asked;
  /** Measures the names that the stream remembers, which takes time in proportion to their number. */
  readonly namedBytes: () => number;
  answer(kind: ResourceKind, request: Asked): void;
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
  readonly #server: GrpcServer;
  readonly #admissionQueue: AdmissionQueue;
  readonly #resources = new Map<string, ResourceSet>();
  readonly #sessions = new Map<string, Set<Session>>();
  #listener: NetServer | undefined;
  #streams = 0;
  #allowance = baseAllowance;
  #logPeriod: { lines: number; readonly timer: TimerHandle } | undefined;

  constructor(options: AdsServerOptions) {
    this.#options = options;
    this.#admissionQueue = new AdmissionQueue(options.timers);
    const { onlyNode, timers } = options;
    this.#server = new GrpcServer({
      called: (path, call) => this.#called(path, call),
      failed: (thrown) => this.#log("cannot handle a request of Envoy", onlyNode ?? "", failureOf(thrown).message),
      // A server for many nodes may need all of the time.
      pace: new Pace(onlyNode === undefined ? undefined : timers),
    });
  }

  /** Listens on a Unix socket that only its owner can open. */
  listen(socketPath: string): Promise<Result<void>> {
    rmSync(socketPath, { force: true });
    const listener = createServer({ pauseOnConnect: true }, (socket) => this.accept(socket));
    listener.maxConnections = CONNECTIONS_MAX;
    this.#listener = listener;
    return new Promise((resolve) => {
      listener.once("error", (error) =>
        resolve(err("io", `control plane socket ${socketPath}: ${error.message}`, { cause: error })),
      );
      listener.listen(socketPath, () => {
        chmodSync(socketPath, 0o600);
        resolve(ok(undefined));
      });
    });
  }

  /** Serves a paused connection that the caller has accepted. */
  accept(socket: Duplex): void {
    this.#admissionQueue.take(socket, () => this.#server.serve(socket));
  }

  /** Replaces the resources of a node, and sends the changes to its Envoy. */
  set(nodeId: string, resources: ResourceSet): void {
    this.#resources.set(nodeId, resources);
    this.#allowance = allowanceFor(resources, this.#allowance);
    for (const session of this.#sessions.get(nodeId) ?? []) session.update(resources);
  }

  isConnected(nodeId: string): boolean {
    return this.#sessions.has(nodeId);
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
    this.#listener?.close();
    this.#server.close();
    this.#logPeriod?.timer.cancel();
  }

  #called(path: string, call: GrpcCall): void {
    const leave = this.#admissionQueue.opened();
    const session = protocols.get(path)?.(call);
    if (session && this.#streams < (this.#options.streamsMax ?? STREAMS_MAX)) return this.#serve(call, session, leave);
    leave();
    if (session) call.fail(grpcStatus.resourceExhausted, "too many streams");
    else call.fail(grpcStatus.unimplemented, "this server offers only the aggregated discovery service");
  }

  /** `leave` frees the stream's place in the admission queue. */
  #serve(call: GrpcCall, session: Session, leave: () => void): void {
    let nodeId: string | undefined;
    let isConfigured = false;
    // This estimate is never too low, so the names need to be measured only when it exceeds the allowance.
    let namedBytes = 0;
    const received = (messages: readonly Buffer[]): void => {
      for (const bytes of messages) {
        const request = parsed(call, () => session.read(bytes, this.#allowance.requestBytes));
        if (!request) return;
        nodeId ??= this.#join(call, request.nodeId, session);
        if (nodeId === undefined) return;
        const kind = kindOfType.get(request.typeUrl);
        if (kind === undefined) continue;
        if (request.refusal !== undefined) this.#log(`Envoy refused a ${kind}`, nodeId, request.refusal);
        session.answer(kind, request);
        namedBytes += request.namedBytes;
        if (namedBytes > this.#allowance.streamBytes) namedBytes = session.namedBytes();
        if (namedBytes > this.#allowance.streamBytes)
          return call.fail(grpcStatus.resourceExhausted, "the stream names far more resources than this proxy has");
      }
      if (!isConfigured && session.status("listener").isCurrent) {
        isConfigured = true;
        leave();
      }
      if (nodeId !== undefined) this.#options.changed(nodeId);
    };
    this.#streams++;
    const closed = (): void => {
      this.#streams--;
      leave();
      if (nodeId !== undefined) this.#part(nodeId, session);
    };
    call.accept({ received, closed, messageBytesMax: () => this.#allowance.requestBytes });
  }

  /**
   * Adds a stream to the node that its first message names, and returns the ID of that node. If `onlyNode` names a
   * different node, the stream is refused.
   */
  #join(call: GrpcCall, nodeId: string | undefined, session: Session): string | undefined {
    const { onlyNode } = this.#options;
    if (nodeId === undefined || nodeId === "" || (onlyNode !== undefined && nodeId !== onlyNode)) {
      call.fail(grpcStatus.permissionDenied, `this socket belongs to node ${JSON.stringify(onlyNode ?? "")}`);
      return undefined;
    }
    const sessions = this.#sessions.get(nodeId) ?? new Set();
    this.#sessions.set(nodeId, sessions.add(session));
    const resources = this.#resources.get(nodeId);
    if (resources) session.update(resources);
    return nodeId;
  }

  #part(nodeId: string, session: Session): void {
    const sessions = this.#sessions.get(nodeId);
    sessions?.delete(session);
    if (sessions?.size === 0) this.#sessions.delete(nodeId);
    this.#options.changed(nodeId);
  }

  #log(message: string, node: string, reason: string): void {
    const { logger, timers } = this.#options;
    this.#logPeriod ??= { lines: 0, timer: timers.after(LOG_PERIOD_MS, () => (this.#logPeriod = undefined)) };
    if (++this.#logPeriod.lines <= LOG_LINES_MAX) logger.log("error", message, { node, reason });
  }
}

const protocols = new Map<string, (call: GrpcCall) => Session>([
  [`${ADS}/DeltaAggregatedResources`, deltaSession],
  [`${ADS}/StreamAggregatedResources`, wholeSession],
]);

function deltaSession(call: GrpcCall): Session<DeltaAsked> {
  const delta = new DeltaStream();
  const send = (responses: readonly StreamResponse[]): void => {
    for (const response of responses) call.send(deltaBytes(response));
  };
  return {
    read: readDelta,
    namedBytes: () => delta.namedBytes(),
    answer: (kind, { subscribe, unsubscribe, known, nonce, refusal }) =>
      send(delta.request({ kind, subscribe, unsubscribe, known, nonce, refusal })),
    update: (resources) => send(delta.update(resources)),
    status: (kind) => delta.status(kind),
    acceptedVersion: (kind, name) => delta.acceptedVersion(kind, name),
  };
}

function wholeSession(call: GrpcCall): Session<WholeAsked> {
  const whole = new WholeStream();
  const send = (responses: readonly WholeResponse[]): void => {
    for (const response of responses) call.send(wholeBytes(response));
  };
  return {
    read: readWhole,
    namedBytes: () => whole.namedBytes(),
    answer: (kind, { names, version, nonce, refusal }) => send(whole.request({ kind, names, version, nonce, refusal })),
    update: (resources) => send(whole.update(resources)),
    status: (kind) => whole.status(kind),
    acceptedVersion: undefined,
  };
}

/** Reads a message. An invalid message ends its stream, but not the server. */
function parsed<T>(call: GrpcCall, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const { code, message } = failureOf(error);
    call.fail(code === "too_large" ? grpcStatus.resourceExhausted : grpcStatus.invalidArgument, message);
    return undefined;
  }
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
