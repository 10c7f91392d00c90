import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type Clock, err, ok, type Result, type Timers } from "#core/base";
import type { ConsulAddress } from "./address.ts";
import { bodyOf, ConnectionPool, type RelayedAnswer, type RelayedRequest } from "./connection-pool.ts";

/**
 * The maximum number of blocking queries that wait at the agent. An agent accepts 200 connections from one client
 * address, and keeps counting those of a killed relay until their queries end. This limit leaves enough connections for
 * the next relay and for other programs.
 */
const BLOCKING_MAX = 80;
const READS_AT_ONCE = 6;
/**
 * The number of connections that are reserved for writes, so that proxies can report their health even when the agent
 * accepts no more connections.
 */
const WRITES_AT_ONCE = 2;
/**
 * After a refused connection, the limit on blocking queries drops by this number, because other programs on this
 * machine need connections too.
 */
const SPARE = 8;
/** After a refusal, the limit rises again by one connection each time this period passes. */
const REGROW_MS = 60_000;
/** Refusals within this time count as one. */
const REFUSAL_WINDOW_MS = 1_000;
const RETRY_MS = 50;
const TRIES_MAX = 40;

/** The path of the relay's liveness check. The relay answers it without asking Consul. */
export const ALIVE_PATH = "/alive";
/** This header marks an answer from a relay that could not reach Consul. The body contains the reason. */
export const UNREACHED = "x-drover-unreached";

export interface RelayOptions {
  readonly clock: Clock;
  readonly timers: Timers;
}

/**
 * Passes the requests of several processes on to one Consul agent, so that they share its limited connections. Equal
 * blocking queries are sent only once. If there is no connection left for a blocking query, the relay answers
 * immediately with the current state; the client then asks again, which amounts to polling.
 */
export class Relay {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #server: Server;
  readonly #blocking: ConnectionPool;
  readonly #reads: ConnectionPool;
  readonly #writes: ConnectionPool;
  /** The blocking queries that are waiting, by token and URL, because Consul's answer depends on both. */
  readonly #asked = new Map<string, Promise<RelayedAnswer>>();
  #blockingCount = 0;
  /** The number of queries that may block, reduced after each refusal by the agent. */
  #limit = BLOCKING_MAX;
  #refusedMs = -Infinity;

  private constructor(address: ConsulAddress, { clock, timers }: RelayOptions) {
    this.#clock = clock;
    this.#timers = timers;
    this.#blocking = new ConnectionPool(address, BLOCKING_MAX);
    this.#reads = new ConnectionPool(address, READS_AT_ONCE);
    this.#writes = new ConnectionPool(address, WRITES_AT_ONCE);
    this.#server = createServer((request, answer) => void this.#serve(request, answer));
    // Keep idle connections open. If the relay closed one just as a client reuses it, the client would conclude that
    // the relay has exited.
    this.#server.keepAliveTimeout = 0;
  }

  static listen(socketPath: string, address: ConsulAddress, options: RelayOptions): Promise<Result<Relay>> {
    const relay = new Relay(address, options);
    return new Promise((resolve) => {
      relay.#server.once("error", (error) => resolve(err("io", `${socketPath}: ${error.message}`, { cause: error })));
      relay.#server.listen(socketPath, () => {
        relay.#reserve();
        resolve(ok(relay));
      });
    });
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
    for (const pool of [this.#blocking, this.#reads, this.#writes]) pool.close();
  }

  /** Opens a connection for reads and one for writes before blocking queries take all connections. Both stay open. */
  #reserve(): void {
    const harmless = { method: "GET", url: "/v1/status/leader", headers: {}, body: Buffer.alloc(0) };
    // If Consul is unreachable, the first real request opens these connections.
    for (const pool of [this.#writes, this.#reads]) void this.#sendWithRetries(pool, harmless).catch(() => undefined);
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    if (incoming.url === ALIVE_PATH) return void outgoing.end();
    try {
      const { method = "GET", url = "/", headers } = incoming;
      const answer = await this.#pass({ method, url, headers, body: await bodyOf(incoming) });
      outgoing.writeHead(answer.status, answer.headers).end(answer.body);
    } catch (error) {
      outgoing.writeHead(502, { [UNREACHED]: "1" }).end((error as Error).message);
    }
  }

  #pass(request: RelayedRequest): Promise<RelayedAnswer> {
    if (request.method !== "GET") return this.#sendWithRetries(this.#writes, request);
    if (!isBlocking(request)) return this.#sendWithRetries(this.#reads, request);
    const key = `${String(request.headers["x-consul-token"])} ${request.headers.authorization} ${request.url}`;
    const known = this.#asked.get(key);
    if (known) return known;
    const answer = this.#block(request).finally(() => this.#asked.delete(key));
    this.#asked.set(key, answer);
    return answer;
  }

  /**
   * Sends a blocking query. It is not cancelled when its client disappears, because Consul counts the connection until
   * the query ends anyway.
   */
  async #block(request: RelayedRequest): Promise<RelayedAnswer> {
    if (this.#blockingCount < this.#allowed) {
      this.#blockingCount++;
      const answer = await attempt(this.#blocking, request).finally(() => this.#blockingCount--);
      if (answer !== "refused") return answer;
    }
    return this.#poll(request);
  }

  /**
   * Without a lasting connection, the agent can restart unnoticed. If a service has disappeared, its watcher must
   * therefore see an outage, or it would take the service for deregistered. Only a query for a known service has a hash.
   */
  async #poll(request: RelayedRequest): Promise<RelayedAnswer> {
    const answer = await this.#sendWithRetries(this.#reads, withoutWait(request));
    if (answer.status === 404 && /[?&]hash=/.test(request.url)) throw new Error("it may have restarted");
    return answer;
  }

  /**
   * Repeats a request until the agent accepts it, at most `TRIES_MAX` times. The first failure may just mean that
   * Consul has exited, so only later ones count as refusals and lower the limit on blocking queries.
   */
  async #sendWithRetries(pool: ConnectionPool, request: RelayedRequest): Promise<RelayedAnswer> {
    if (this.#clock.monotonicMs() - this.#refusedMs >= REGROW_MS) pool.isCrowded = false;
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const answer = await attempt(pool, request);
      if (answer !== "refused") return answer;
      if (tries > 1) this.#refused();
      pool.isCrowded = true;
      await this.#pause(RETRY_MS);
    }
    throw new Error("it takes no more connections from this machine (limits.http_max_conns_per_client)");
  }

  get #allowed(): number {
    const regrown = Math.floor((this.#clock.monotonicMs() - this.#refusedMs) / REGROW_MS);
    return Math.min(BLOCKING_MAX, this.#limit + regrown);
  }

  #refused(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#refusedMs < REFUSAL_WINDOW_MS) return;
    this.#limit = Math.max(0, Math.min(this.#allowed, this.#blockingCount) - SPARE);
    this.#refusedMs = nowMs;
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#timers.after(delayMs, resolve));
  }
}

/**
 * Sends a request, and returns "refused" if the agent accepts no more connections. Such an agent closes the new
 * connection immediately; newer versions answer with status 429 first.
 */
async function attempt(pool: ConnectionPool, request: RelayedRequest): Promise<RelayedAnswer | "refused"> {
  try {
    const answer = await pool.send(request);
    return answer.status === 429 ? "refused" : answer;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ECONNRESET") return "refused";
    throw error;
  }
}

function isBlocking({ url }: RelayedRequest): boolean {
  return /[?&]wait=/.test(url);
}

/** Turns a blocking query into one that is answered immediately with the current state. */
function withoutWait(request: RelayedRequest): RelayedRequest {
  return { ...request, url: request.url.replace(/([?&])(?:wait|index|hash)=[^&]*/g, "$1") };
}
