import { err, type Failure, failure, failureOf, type Logger, ok, type Result } from "#core/base";
import {
  decodeNodeUp,
  isAnsweredInOrder,
  NODE_STREAM_VERSION,
  NodeCredentials,
  type NodeDown,
  type NodeUp,
  type OpenRequest,
  splitPush,
  toShortWireFailure,
} from "#core/rpc";
import type { ByteStream } from "./byte-stream.ts";
import type { NodeLease } from "#server/nodes";
import type { UnsentMemory } from "./memory.ts";
import { NodeOutbox } from "./node-outbox.ts";
import type { IdentitiesPort, NodesPort } from "./ports.ts";

/**
 * The maximum number of requests that a node may make without waiting for answers. Beyond this, nothing more is read
 * from it.
 */
const CALLS_AT_ONCE_MAX = 16;

export interface NodeStreamOptions {
  readonly nodes: NodesPort;
  readonly identities: IdentitiesPort;
  /** The RPC addresses of the servers, if the region has several. */
  readonly servers?: () => readonly string[] | undefined;
  readonly region: string;
  readonly logger: Logger;
  readonly unsentMemory: UnsentMemory;
  /** Resolves when a heartbeat may be handled. It returns undefined if the heartbeat need not wait. */
  readonly heartbeatTurn?: () => Promise<void> | undefined;
  /** Succeeds when the stream may act as the node, and fails if another agent does so. */
  readonly claim?: (credentials: NodeCredentials, stream: NodeStream) => Promise<Result<void>>;
}

/** The server's side of a node's stream. */
export class NodeStream {
  readonly #stream: ByteStream;
  readonly #outbox: NodeOutbox;
  readonly #options: NodeStreamOptions;
  readonly #proven: (nodeId: string, stream: NodeStream) => Disposable;
  #agentId = "";
  #claim: Promise<Result<void>> | undefined;
  #callsAtOnce = 0;
  #watch: Disposable | undefined;
  #registration: Disposable | undefined;
  /**
   * Mirrors `#ended.signal.aborted`, which is slow to read with thousands of signals, because Node gives each its own
   * hidden class.
   */
  #hasEnded = false;
  readonly #ended = new AbortController();

  constructor(
    stream: ByteStream,
    options: NodeStreamOptions,
    proven: (nodeId: string, stream: NodeStream) => Disposable,
  ) {
    this.#stream = stream;
    this.#outbox = new NodeOutbox(stream, {
      memory: options.unsentMemory.of(stream.remoteAddress),
      giveUp: (reason) => this.end(reason),
      answerSent: () => this.#regulate(),
    });
    this.#options = options;
    this.#proven = proven;
  }

  start(): void {
    this.#stream.on("data", (bytes: Buffer) => this.#read(bytes));
    this.#stream.on("end", () => this.end(ok(undefined)));
    // A cancelled call or a broken connection causes one of these two events.
    this.#stream.on("cancelled", () => this.#release());
    this.#stream.on("error", () => this.#release());
  }

  /** Aborted when the stream has ended. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get agentId(): string {
    return this.#agentId;
  }

  get address(): string {
    return this.#stream.remoteAddress;
  }

  /** Sends a request to the node. Returns false if the stream has ended. */
  ask(open: OpenRequest): boolean {
    this.#outbox.sendNow({ open });
    return !this.#hasEnded;
  }

  /** Ends the stream. If `reason` is a failure, the node gets its message. */
  end(reason: Result<void>): void {
    if (this.#hasEnded) return;
    this.#release();
    if (reason.ok) this.#stream.end();
    else this.#stream.refuse(reason.failure.message);
    // A node could otherwise leave a copy of its allocations behind on every stream that it replaces.
    if (this.#outbox.hasUnsentList) this.#stream.destroy();
  }

  #release(): void {
    this.#hasEnded = true;
    this.#outbox.close();
    this.#ended.abort();
    this.#stopWatch();
  }

  #stopWatch(): void {
    this.#watch?.[Symbol.dispose]();
    this.#registration?.[Symbol.dispose]();
    this.#watch = undefined;
    this.#registration = undefined;
  }

  #regulate(): void {
    if (this.#callsAtOnce >= CALLS_AT_ONCE_MAX || this.#outbox.hasUnreadAnswers) this.#stream.pause();
    else this.#stream.resume();
  }

  #read(bytes: Buffer): void {
    if (this.#hasEnded) return;
    const read = decodeNodeUp(bytes);
    if (!read.ok) return this.end(read);
    if (read.value.isReceipt) return this.#outbox.receiptArrived();
    const { memory } = this.#stream;
    if (!memory.take(bytes.length)) return this.end(err("too_many", "too many requests from this address are waiting"));
    this.#callsAtOnce++;
    this.#regulate();
    void this.#answer(read.value)
      .catch((error: unknown) => this.#explain(error))
      .then((answer) => {
        memory.release(bytes.length);
        const down = { callId: read.value.callId, ...answer };
        if (isAnsweredInOrder(read.value)) this.#outbox.sendInOrder([down]);
        else this.#outbox.sendNow(down);
        this.#callsAtOnce--;
        this.#regulate();
      });
  }

  /** Logs an unexpected exception and turns it into an answer, so that it does not crash the server. */
  #explain(error: unknown): Partial<NodeDown> {
    const reason = failureOf(error);
    this.#options.logger.log("error", `a call from a node failed: ${reason.message}`, {
      stack: (reason.cause as Error | undefined)?.stack,
    });
    return { failure: toShortWireFailure(failure("internal", "internal error: see the server's log")) };
  }

  async #answer(up: NodeUp): Promise<Partial<NodeDown>> {
    const turn = up.heartbeat && this.#options.heartbeatTurn?.();
    if (turn) await turn;
    const refused = mismatchOf(up, this.#options.region);
    if (refused) return { failure: toShortWireFailure(refused) };
    const claimed = up.heartbeat ? undefined : await this.#claimNode(up);
    if (claimed?.ok === false) return { failure: toShortWireFailure(claimed.failure), isNodeTaken: true };
    // A call that has waited for the claim must not overwrite what the agent has since sent on a newer stream.
    if (claimed && this.#hasEnded) return {};
    if (up.sign) {
      const token = await this.#options.identities.sign(up.sign);
      return token.ok ? { token: token.value } : { failure: toShortWireFailure(token.failure) };
    }
    const done = await this.#do(up);
    if (!done.ok) return { failure: toShortWireFailure(done.failure) };
    if (done.value === undefined) return {};
    const { heartbeatTtlMs, known = null, isPending = false } = done.value;
    return { lease: { heartbeatTtlMs, known, isPending, servers: this.#options.servers?.() ?? null } };
  }

  /** Claims the node with the first call that names it. The outcome holds for all later calls. */
  #claimNode({ agentId, register, watch, reports, sign }: NodeUp): Promise<Result<void>> | undefined {
    if (this.#claim) return this.#claim;
    const credentials = register
      ? { nodeId: register.id, secretId: register.secretId }
      : (watch ?? (reports ?? sign)?.credentials);
    this.#agentId = agentId;
    this.#claim = credentials && this.#options.claim?.(credentials, this);
    return this.#claim;
  }

  #do(up: NodeUp): Promise<Result<NodeLease | undefined>> {
    const { nodes, identities } = this.#options;
    const { register: node, introductionToken, acceptsPending } = up;
    if (node)
      return nodes.register(node, {
        acceptsPending,
        checkIntroduction: () => identities.admit(node, introductionToken),
      });
    if (up.heartbeat) {
      const { credentials, status: nodeStatus } = up.heartbeat;
      return nodes.heartbeat(credentials.nodeId, secretOf(credentials), nodeStatus);
    }
    if (up.reports) return this.#report(up.reports.credentials, up.reports.reports ?? []);
    if (up.watch) return this.#startWatch(up.watch, up.sendsReceipts);
    // Nodes rely on this code when they send an empty request to find out whether a server reaches the leader.
    return Promise.resolve(err("bad_request", "the node stream does not know this request"));
  }

  async #report(credentials: NodeCredentials, reports: Parameters<NodesPort["report"]>[2]): Promise<Result<undefined>> {
    const reported = await this.#options.nodes.report(credentials.nodeId, secretOf(credentials), reports);
    return reported.ok ? ok(undefined) : reported;
  }

  async #startWatch(credentials: NodeCredentials, sendsReceipts: boolean): Promise<Result<undefined>> {
    const watched = await this.#options.nodes.watch(credentials.nodeId, secretOf(credentials), (batch) => {
      this.#outbox.isPaced ||= sendsReceipts;
      this.#outbox.sendInOrder(splitPush(batch).map((allocations) => ({ allocations })));
    });
    if (!watched.ok) return watched;
    // The stream may have ended during the `await`, possibly because the first batch could not be sent.
    if (this.#hasEnded) watched.value[Symbol.dispose]();
    else {
      // The previous watch is stopped only now, because another call of the node may have started one in the meantime.
      this.#stopWatch();
      this.#watch = watched.value;
      this.#registration = this.#proven(credentials.nodeId, this);
    }
    return ok(undefined);
  }
}

/** Returns the reason why a server of the region `own` cannot accept the messages of this client, if there is one. */
export function mismatchOf({ version, region }: NodeUp, own: string): Failure | undefined {
  const refusal = (message: string, hint: string): Failure => {
    const refused = err("denied", message, { hint });
    return refused.failure;
  };
  if (version > NODE_STREAM_VERSION)
    return refusal(
      `the client uses version ${version} of the node stream, and this server supports up to ${NODE_STREAM_VERSION}`,
      "upgrade the servers before the clients",
    );
  if (region !== own)
    return refusal(
      `the client belongs to region ${JSON.stringify(region.slice(0, 128))}, and this server to ${JSON.stringify(own)}`,
      "set the same region in both configurations, or name servers of the client's region",
    );
  return undefined;
}

export function secretOf({ secretId }: NodeCredentials): string {
  return secretId.reveal("authenticate");
}
