import type { Duplex } from "node:stream";
import {
  type Clock,
  type Failure,
  failureOf,
  type Logger,
  messageWithHint,
  type Result,
  type Timers,
} from "#core/base";
import { metricsPlaceOf, type ProxyDefinition } from "#core/mesh";
import {
  type AdmissionQueue,
  AdsServer,
  bootstrapOf,
  type Configuration,
  configurationOf,
  type Encoder,
  type MeshSnapshot,
  type Resource,
  resourcesIn,
} from "#integrations/envoy";
import { EnvoyAdmin } from "#integrations/envoy-admin";
import { PacedSocket } from "#integrations/paced-socket";
import { differencesOf, envoyStateOf, refusedIn, wantedOf } from "#mesh/local";
import type { MeshSource } from "#mesh/source";
import { drain } from "./drain.ts";

/**
 * The limits on the streams, the connections and the admin answers of a proxy's task. The task is untrusted, because its job may run any
 * program instead of Envoy.
 */
const STREAMS_MAX = 4;
const CONNECTIONS_MAX = 4;
const ADMIN_BYTES_MAX = 8 * 1024 * 1024;
/** A server refuses a report in which an object has many more members than this. */
const COUNTERS_MAX = 30_000;
/** A listener in a dump may have this many JSON values, and one more for each byte of the listener that was sent. */
const LISTENER_VALUES_BASE = 4_096;
const COUNTERS = "^cluster\\..*\\.upstream_(rq_(total|completed|5xx)|cx_total)$";

/** The things that all proxies of a node share. */
export interface WorkloadPorts {
  readonly encoder: Encoder;
  /** Admits a few proxies at a time when all of them connect to a new agent. */
  readonly arrivals: AdmissionQueue;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

export interface WorkloadRequest {
  readonly proxy: ProxyDefinition;
  readonly adsSocket: string;
  readonly adminSocket: string;
  readonly adminBind: { readonly address: string; readonly port: number } | undefined;
  readonly pinAdmin: () => Result<Disposable & { readonly path: string }>;
  /** Connects to a socket on which the task listens. */
  readonly connect: (path: string) => Duplex;
  readonly changed: () => void;
}

/**
 * The control plane of one Envoy that runs as a task. It has a server of its own, which knows only this proxy's
 * resources, so a task cannot get the private key of another service by claiming to be a different proxy.
 */
export class WorkloadProxy implements Disposable {
  readonly #request: WorkloadRequest;
  readonly #ports: WorkloadPorts;
  readonly #ads: AdsServer;
  readonly #watch: Disposable;
  readonly #closed = new AbortController();
  /** Repeats the state of `closed`, because reading a signal is too slow to do for every message. */
  #isClosed = false;
  #sent: Configuration | undefined;
  #hasArrived = false;
  #connections = 0;
  #leaveArrivals: (() => void) | undefined;
  #hosts: ReadonlyMap<string, string> = new Map();
  #hasAccepted = false;
  #outage: Failure | undefined;
  #mistake: Failure | undefined;
  #reporting: Promise<object> | undefined;

  constructor(request: WorkloadRequest, source: MeshSource, ports: WorkloadPorts) {
    this.#request = request;
    this.#ports = ports;
    const { timers, logger } = ports;
    const changed = (): void => this.#changed();
    this.#ads = new AdsServer({ timers, logger, onlyNode: request.proxy.id, streamsMax: STREAMS_MAX, changed });
    this.#watch = source.watch(request.proxy, {
      changed: (snapshot) => this.#take(snapshot),
      degraded: (reason) => this.#setOutage(reason),
      recovered: () => this.#setOutage(undefined),
    });
  }

  get bootstrap(): string {
    const { proxy, adsSocket, adminSocket, adminBind } = this.#request;
    // A container image may run Envoy as any user, so the socket must be open to all users. Its folder restricts
    // access.
    const admin = { socket: adminSocket, mode: 0o666 };
    const metricsBind = proxy.kind === "connect-proxy" ? metricsPlaceOf(proxy.config) : undefined;
    const node = { nodeId: proxy.id, cluster: proxy.service, metadata: {} };
    return JSON.stringify(bootstrapOf({ ...node, adsSocket, admin, adminBind, metricsBind }), undefined, 2);
  }

  get hasAccepted(): boolean {
    return this.#hasAccepted;
  }

  get hosts(): ReadonlyMap<string, string> {
    return this.#hosts;
  }

  get problem(): string | undefined {
    const [refused] = this.#refused();
    if (refused) return `Envoy refused the ${refused.kind} ${refused.name}: ${refused.reason}`;
    const failure = this.#mistake ?? this.#outage;
    return failure && messageWithHint(failure);
  }

  accept(socket: Duplex): void {
    // Envoy needs one connection. Each further one could hold unread copies of the whole configuration.
    if (this.#connections >= CONNECTIONS_MAX) return void socket.destroy();
    this.#connections++;
    socket.once("close", () => this.#connections--);
    // Close a half-open connection here. The server would leave it open, and it would count against the connection
    // limit of the task's socket.
    socket.once("end", () => socket.destroy());
    // While a connection waits for its turn, Envoy's large first request stays in the kernel.
    socket.pause();
    // Only the first connection takes a place among the arrivals, so that a task cannot keep other proxies waiting.
    if (this.#hasArrived) return this.#ads.accept(socket);
    this.#hasArrived = true;
    const { arrivals } = this.#ports;
    arrivals.take(socket, () => {
      this.#leaveArrivals = arrivals.opened();
      this.#ads.accept(socket);
    });
  }

  /** Returns the resources of the newest configuration that Envoy has acknowledged. */
  acknowledged(): readonly Resource[] {
    return (this.#sent ? resourcesIn(this.#sent) : []).filter((resource) => this.#isAcknowledged(resource));
  }

  /** Whether Envoy uses the routes of the newest snapshot. */
  get hasRoutes(): boolean {
    if (this.#mistake || !this.#sent) return false;
    return [...this.#sent.set.route.values()].every((route) => this.#isAcknowledged(route));
  }

  /** Says why Envoy has refused a route or a cluster, if it has. */
  get routingRefusal(): string | undefined {
    return this.#refused().find(({ kind }) => kind === "route" || kind === "cluster")?.reason;
  }

  /** Sends requests to Envoy's admin interface, for example for its counters. */
  async ask<T>(use: (admin: EnvoyAdmin) => Promise<Result<T>>): Promise<Result<T>> {
    const pinned = this.#request.pinAdmin();
    if (!pinned.ok) return pinned;
    using socket = pinned.value;
    const pacing = { caller: "proxies", bytesMax: 2 * ADMIN_BYTES_MAX };
    const createConnection = () => new PacedSocket(this.#request.connect(socket.path), pacing);
    try {
      return await use(new EnvoyAdmin({ createConnection }, ADMIN_BYTES_MAX));
    } catch (thrown) {
      // Reading a malformed answer may throw. The job chooses the program that answers, so that must not crash the
      // agent.
      return { ok: false, failure: failureOf(thrown) };
    }
  }

  drain(): Promise<void> {
    return drain((use) => this.ask(use), { ...this.#ports, signal: this.#closed.signal });
  }

  /** Simultaneous callers share one report, because each report may hold several large answers in memory. */
  report(): Promise<object> {
    return (this.#reporting ??= this.#report().finally(() => (this.#reporting = undefined)));
  }

  async #report(): Promise<object> {
    const { id, service, kind, port } = this.#request.proxy;
    const wanted = this.#sent ? wantedOf(resourcesIn(this.#sent), this.#sent.set) : [];
    const listeners = this.#sent?.set.listener;
    const valuesMax = (name: string): number => LISTENER_VALUES_BASE + (listeners?.get(name)?.bytes.length ?? 0);
    const [state, counters] = await Promise.all([
      this.ask(async (admin) => ({ ok: true, value: await envoyStateOf(admin, wanted, this.#refused(), valuesMax) })),
      this.ask((admin) => admin.counters(COUNTERS)),
    ]);
    const { isConnected, envoyVersion = "", resources = [] } = state.ok ? state.value : {};
    return {
      ProxyID: id,
      Service: service,
      Kind: kind,
      Port: port,
      EnvoyVersion: envoyVersion,
      State: isConnected === undefined ? "does not answer" : isConnected ? "connected" : "disconnected",
      Problem: this.problem ?? "",
      Resources: resources.map(({ kind: of, name, version, refusal, config }) => ({
        Kind: of,
        Name: name,
        Version: version,
        Refused: refusal?.reason ?? "",
        Config: config,
      })),
      Differences: differencesOf(wanted, resources),
      Counters: Object.fromEntries(counters.ok ? [...counters.value].slice(0, COUNTERS_MAX) : []),
    };
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#closed.abort();
    this.#watch[Symbol.dispose]();
    this.#ads.close();
  }

  #take(snapshot: MeshSnapshot): void {
    const next = configurationOf(snapshot, this.#ports.encoder, this.#sent);
    this.#mistake = next.ok ? undefined : next.failure;
    if (next.ok) {
      this.#sent = next.value;
      this.#ads.set(this.#request.proxy.id, next.value.set);
      const routed = snapshot.kind === "connect-proxy" ? snapshot.transparent?.destinations : undefined;
      if (routed)
        this.#hosts = new Map(routed.map((each) => [`${each.upstream.id}.virtual.consul`, each.addresses[0]]));
    }
    this.#changed();
  }

  #setOutage(reason: Failure | undefined): void {
    this.#outage = reason;
    // A source may report an outage while this object is still being constructed.
    queueMicrotask(() => this.#changed());
  }

  #changed(): void {
    if (this.#isClosed) return;
    this.#hasAccepted ||= this.#isCurrent();
    if (this.#hasAccepted && this.#leaveArrivals) {
      this.#leaveArrivals();
      this.#leaveArrivals = undefined;
    }
    this.#request.changed();
  }

  #isCurrent(): boolean {
    if (!this.#sent || !this.#ads.isConnected(this.#request.proxy.id)) return false;
    // A proxy without listeners needs no acknowledgements. Envoy asks for certificates only if something uses them, so
    // it might never acknowledge all resources.
    return this.#sent.set.listener.size === 0 || this.#sent.built.every((each) => this.#isAcknowledged(each));
  }

  #isAcknowledged({ kind, name }: Pick<Resource, "kind" | "name">): boolean {
    return this.#ads.acceptedVersion(this.#request.proxy.id, kind, name) === this.#sent?.set[kind].get(name)?.version;
  }

  #refused(): ReturnType<typeof refusedIn> {
    const { kinds } = this.#ads.status(this.#request.proxy.id);
    return kinds ? refusedIn(kinds) : [];
  }
}
