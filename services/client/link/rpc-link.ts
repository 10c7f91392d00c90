import type { Duplex } from "node:stream";
import { type AgentShare, CallerQuota } from "#core/api";
import {
  err,
  type Failure,
  failure,
  FailureError,
  type Logger,
  ok,
  type Random,
  type Result,
  type TimerHandle,
  type Timers,
  uuidFrom,
} from "#core/base";
import type { Node } from "#core/model";
import {
  type AnswerFrame,
  type DiskRequest,
  type IdentityRequest,
  methods,
  type NodeDown,
  type NodeUp,
  type OpenRequest,
  OWN_REQUESTS_HEADER,
  PushReader,
  SHARE_HEADER,
} from "#core/rpc";
import { answerCall, type NodeRequests } from "./calls.ts";
import { Connections, type LinkTls, type ServerConnections } from "./connection.ts";
import type { AllocationBatch, AllocationUpdate, Heartbeat, Lease, NodeCredentials, ServerLink } from "./contract.ts";
import { callForDisk } from "./disk-call.ts";
import { findFasterServer } from "./faster-server.ts";
import { Servers } from "./servers.ts";
import { ServerStream } from "./server-stream.ts";
import { TunnelSocket } from "./tunnel.ts";
import { partsOf } from "./updates.ts";

const RECONNECT_FIRST_MS = 250;
const RECONNECT_MAX_MS = 15_000;
/** The maximum number of requests from servers that this node answers at the same time. */
const ANSWERS_AT_ONCE_MAX = 256;
/** Further answers for namespaces that have few, so that one team cannot keep the others from their logs. */
const ANSWERS_RESERVE = { each: 8, all: 64 };
/** The maximum number of refusals that are being sent. Further requests are ignored, and the server stops waiting. */
const REFUSALS_AT_ONCE_MAX = 64;
const BUSY = err("too_many", "this node is answering too many requests", {
  hint: "close some of the logs and files that you follow on it",
});

export interface RpcLinkOptions {
  /** The RPC addresses of the servers, as `host:port`. */
  readonly servers: readonly string[];
  readonly tls?: LinkTls | undefined;
  /** Opens the connections to a server. The simulator uses this to replace the real ones. */
  readonly connect?: (address: string) => ServerConnections;
  readonly region: string;
  readonly introductionToken?: (node: Node) => Result<string> | Promise<Result<string>>;
  /** Answers the requests from servers. Returns undefined until the node is open. */
  readonly requests: () => NodeRequests | undefined;
  /** Returns the namespace that a request concerns, if there is one. */
  readonly namespaceOf?: (open: OpenRequest) => string | undefined;
  /** Called once if another agent is connected as this node. From then on, the link no longer acts as the node. */
  readonly onTaken?: () => void;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

interface Watch {
  readonly credentials: NodeCredentials;
  readonly onBatch: (batch: AllocationBatch) => void;
}

/** A connection to one of several servers over the node stream. If a server fails, the next one is used. */
export class RpcLink implements ServerLink {
  readonly #options: RpcLinkOptions;
  readonly #agentId: string;
  #servers: Servers;
  readonly #leaving = new AbortController();
  #connections: ServerConnections | undefined;
  #stream: ServerStream | undefined;
  #reader = new PushReader();
  #watch: Watch | undefined;
  /** The watch whose complete list is on its way. That list may be old, so a newer watch must not take it for its own. */
  #listing: Watch | undefined;
  #isWatching = false;
  #reconnect: TimerHandle | undefined;
  #failures = 0;
  /** Whether the latest call was lost with its stream. The node may then have little time left to reach the leader. */
  #hasLostCall = false;
  /** The servers that have failed since the last answer. One that connects but never answers must not win a race. */
  readonly #suspects = new Set<string>();
  #rivalsUnderway = new Set<string>();
  readonly #answers = new CallerQuota(ANSWERS_AT_ONCE_MAX, ANSWERS_AT_ONCE_MAX, ANSWERS_RESERVE);
  #refusals = 0;
  #trouble: string | undefined = "no server has answered yet";
  #taken: Failure | undefined;

  constructor(options: RpcLinkOptions) {
    this.#options = options;
    this.#agentId = uuidFrom(options.random);
    this.#servers = new Servers(options.servers, options.random);
  }

  /** The known servers. The one in use is first. */
  get servers(): readonly string[] {
    return this.#servers.all;
  }

  /** Adds servers that were discovered elsewhere. The configured ones stay. */
  learn(addresses: readonly string[]): void {
    this.#servers.learn(addresses);
  }

  /** Replaces the known servers. If the one in use is not among them, the link moves to another. */
  setServers(addresses: readonly string[]): void {
    const inUse = this.#connections?.address;
    this.#servers = new Servers(addresses, this.#options.random);
    if (inUse !== undefined && !this.#servers.prefer(inUse))
      this.#stream?.close("it was removed from the list of servers");
  }

  /** The reason why no server can be reached, or undefined if one can. */
  get trouble(): string | undefined {
    return this.#taken?.message ?? this.#trouble;
  }

  async register(node: Node, signal: AbortSignal): Promise<Result<Lease>> {
    const token = (await this.#options.introductionToken?.(node)) ?? ok("");
    if (!token.ok) return token;
    const request = { register: node, introductionToken: token.value, acceptsPending: true };
    const lease = leaseOf(await this.#call(request, signal));
    // A server that did not know the node has to send all its allocations again.
    if (lease.ok && lease.value.known === false) this.#isWatching = false;
    if (lease.ok && !this.#isWatching) void this.#startWatch();
    return lease;
  }

  async heartbeat({ status, ...credentials }: Heartbeat, signal: AbortSignal): Promise<Result<Lease>> {
    return leaseOf(await this.#call({ heartbeat: { credentials, status } }, signal));
  }

  seekFasterServer(): void {
    if (!this.#connections || this.#servers.all.length < 2) return;
    // Servers that failed during an election may work by now, and one that does not cannot reach the leader.
    this.#suspects.clear();
    this.#search(this.#connections, true);
  }

  async updateAllocations(updates: readonly AllocationUpdate[], signal: AbortSignal): Promise<Result<void>> {
    const credentials = this.#watch?.credentials;
    if (!credentials) return err("unavailable", "the node is not registered yet");
    for (const reports of partsOf(updates)) {
      const sent = await this.#call({ reports: { credentials, reports } }, signal);
      if (!sent.ok) return sent;
    }
    return ok(undefined);
  }

  /**
   * Asks a server to sign an identity. A refusal says nothing about the health of the link, so it is not recorded in
   * `trouble`.
   */
  async signIdentity(sign: IdentityRequest, signal: AbortSignal): Promise<Result<string>> {
    if (this.#taken) return { ok: false, failure: this.#taken };
    if (!this.#stream) return err("unavailable", "no server can be reached");
    const answer = await this.#stream.call({ sign, agentId: this.#agentId }, signal);
    return answer.ok ? ok(answer.value.token) : answer;
  }

  watchAllocations(credentials: NodeCredentials, onBatch: (batch: AllocationBatch) => void): Disposable {
    this.#watch = { credentials, onBatch };
    this.#isWatching = false;
    void this.#startWatch();
    return { [Symbol.dispose]: () => (this.#watch = undefined) };
  }

  /**
   * Opens a byte stream to the HTTP API of the current server. Returns undefined if there is none. The server limits
   * each share separately.
   */
  http(share: AgentShare): Duplex | undefined {
    if (!this.#current()) return undefined;
    const headers = share === "node" ? { [OWN_REQUESTS_HEADER]: "true" } : { [SHARE_HEADER]: share };
    return this.#connections && new TunnelSocket(this.#connections.data(methods.http, headers), this.#options.timers);
  }

  async *askForDisk(request: DiskRequest, signal: AbortSignal): AsyncGenerator<AnswerFrame> {
    const connections = this.#current() && this.#connections;
    if (!connections) throw new FailureError(failure("unavailable", "no server can be reached"));
    yield* callForDisk(connections.data(methods.disk), request, signal);
  }

  close(): void {
    this.#leaving.abort();
    this.#reconnect?.cancel();
    this.#watch = undefined;
    this.#stream?.close();
    this.#connections?.close();
  }

  async #call(up: Partial<NodeUp>, signal: AbortSignal): Promise<Result<NodeDown>> {
    if (this.#taken) return { ok: false, failure: this.#taken };
    const stream = this.#current();
    if (!stream)
      return err("no_path", "no server is known", {
        hint: "name one in client.servers, or check that the servers are registered in Consul",
      });
    const answer = await stream.call(up.heartbeat ? up : { ...up, agentId: this.#agentId }, signal);
    this.#hasLostCall = !answer.ok && this.#stream !== stream;
    if (answer.ok) this.#failures = 0;
    if (answer.ok) this.#suspects.clear();
    if (answer.ok && answer.value.lease) this.#servers.learn(answer.value.lease.servers ?? []);
    this.#trouble = answer.ok ? undefined : answer.failure.message;
    return answer;
  }

  #current(): ServerStream | undefined {
    const address = this.#servers.current;
    if (this.#stream || address === undefined || this.#leaving.signal.aborted) return this.#stream;
    const chosen = this.#connect(address);
    this.#search(chosen, this.#hasLostCall);
    return this.#open(chosen);
  }

  #connect(address: string): ServerConnections {
    return this.#options.connect?.(address) ?? new Connections(address, this.#options.tls);
  }

  /** Earlier searches continue, because a distant server may be slow to connect. They all end with the chosen connection. */
  #search(chosen: ServerConnections, needsLeader: boolean): void {
    findFasterServer({
      chosen,
      others: this.#servers.all.slice(1).filter((other) => !this.#suspects.has(other)),
      underway: this.#rivalsUnderway,
      connect: (address) => this.#connect(address),
      region: this.#options.region,
      timers: this.#options.timers,
      signal: this.#leaving.signal,
      needsLeader,
      found: (faster) => this.#move(chosen, faster),
    });
  }

  #move(from: ServerConnections, to: ServerConnections): void {
    if (this.#connections !== from) return to.close();
    this.#stream?.close(`it had not answered when ${to.address} did`);
    if (this.#servers.prefer(to.address)) this.#open(to);
    else to.close();
  }

  #open(connections: ServerConnections): ServerStream {
    const { address } = connections;
    const { region, timers } = this.#options;
    const hooks = {
      told: (down: NodeDown) => this.#told(down),
      ended: (reason: Failure) => this.#lost(connections, reason),
      taken: (reason: Failure) => this.#giveUpNode(reason),
    };
    this.#connections = connections;
    this.#reader = new PushReader();
    this.#stream = new ServerStream(connections.control(methods.nodeStream), { address, region, timers }, hooks);
    return this.#stream;
  }

  #told(down: NodeDown): void {
    if (down.open) return void this.#fulfil(down.open);
    if (!down.allocations) return;
    const batch = this.#reader.read(down.allocations);
    if (!batch.ok) return this.#stream?.close(`its list of allocations cannot be read: ${batch.failure.message}`);
    if (batch.value && this.#watch) (this.#listing ?? this.#watch).onBatch(batch.value);
  }

  async #fulfil(open: OpenRequest): Promise<void> {
    const requests = this.#options.requests();
    if (!requests || !this.#connections) return;
    const namespace = this.#options.namespaceOf?.(open) ?? "";
    if (this.#answers.take(namespace)) {
      await answerCall(this.#connections.data(methods.nodeCall), open, requests);
      this.#answers.release(namespace);
    } else if (this.#refusals < REFUSALS_AT_ONCE_MAX) {
      this.#refusals++;
      await answerCall(this.#connections.data(methods.nodeCall), open, () => Promise.resolve(BUSY));
      this.#refusals--;
    }
  }

  async #startWatch(): Promise<void> {
    if (!this.#watch || this.#isWatching || this.#listing) return;
    this.#isWatching = true;
    this.#listing = this.#watch;
    const watched = await this.#call({ watch: this.#watch.credentials, sendsReceipts: true }, this.#leaving.signal);
    this.#listing = undefined;
    // The call does nothing unless a new list was requested meanwhile.
    if (watched.ok) return this.#startWatch();
    const isWantedAgain = !(this.#isWatching as boolean);
    this.#isWatching = false;
    // If the server does not know the node, the next registration starts the watch again.
    if (isWantedAgain || watched.failure.code !== "not_found") this.#watchLater();
  }

  #lost(connections: ServerConnections, reason: Failure): void {
    connections.close();
    if (this.#connections !== connections) return;
    this.#connections = undefined;
    this.#stream = undefined;
    this.#rivalsUnderway = new Set();
    this.#trouble = reason.message;
    this.#isWatching = false;
    if (this.#leaving.signal.aborted) return;
    this.#suspects.add(connections.address);
    this.#servers.failed(connections.address, this.#failures > 0);
    if (this.#failures++ === 0) this.#options.logger.log("warn", `lost the node stream: ${reason.message}`);
    this.#watchLater();
  }

  /** The agent never asks again, because it could win the node whenever the other agent has to reconnect. */
  #giveUpNode(reason: Failure): void {
    if (this.#taken) return;
    this.#taken = reason;
    this.#watch = undefined;
    const message = `this agent gets no allocations until it is restarted: ${reason.message}`;
    this.#options.logger.log("error", message, { hint: reason.hint });
    this.#options.onTaken?.();
  }

  #watchLater(): void {
    if (this.#reconnect || !this.#watch || this.#leaving.signal.aborted) return;
    const backoffMs = Math.min(RECONNECT_FIRST_MS * 2 ** Math.min(this.#failures, 8), RECONNECT_MAX_MS);
    const delayMs = backoffMs / 2 + this.#options.random.below(Math.ceil(backoffMs / 2) + 1);
    this.#reconnect = this.#options.timers.after(delayMs, () => {
      this.#reconnect = undefined;
      void this.#startWatch();
    });
  }
}

function leaseOf(answer: Result<NodeDown>): Result<Lease> {
  if (!answer.ok) return answer;
  if (!answer.value.lease) return err("corrupt", "the server's answer contains no lease");
  const { heartbeatTtlMs, known, isPending } = answer.value.lease;
  return ok({ heartbeatTtlMs, known: known ?? undefined, ...(isPending && { isPending }) });
}
