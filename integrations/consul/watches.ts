import { type Clock, type Failure, type Random, type Result, type TimerHandle, type Timers } from "#core/base";
import { consistentOf, refusalOf, requestOf } from "./call.ts";
import type { BlockingQuery } from "./blocking-query.ts";
import type { ConsulAnswer, ConsulRequest, Transport } from "./transport.ts";

/** An answer to a watched query. `text` is undefined for status 404. */
export interface Answer {
  readonly text: string | undefined;
  /** The default policy for calls that no intention matches, which Consul sends as a header. */
  readonly defaultPolicy: string | undefined;
}

export interface WatchObserver {
  changed(answer: Answer): void;
  /**
   * Called when Consul stops answering or refuses the query, but only once until it answers again. The last answer
   * remains valid.
   */
  degraded(reason: Failure): void;
  recovered(): void;
}

export interface WatchesOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/**
 * The longest time that a blocking query waits. When a process is killed, Consul 1.8.7 counts its connection until the
 * query ends. With longer waits, proxies that restart often would use up the agent's connections.
 */
const WAIT_MS = 30_000;
/**
 * The time by which a request's timeout exceeds `WAIT_MS`. It allows for a slow network, and is added to Consul's own
 * jitter of up to a sixteenth.
 */
const MARGIN_MS = 10_000;
const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 8_000;
/**
 * Consul may answer a blocking query although nothing has changed. After such answers the query is repeated
 * immediately twice, and then once a second, so that an index that changes often does not cause a busy loop.
 */
const IDLE_BURST = 2;
const IDLE_INTERVAL_MS = 1_000;
/**
 * The number of queries that block at the same time. Each one holds a connection, and an agent closes connections
 * beyond 200.
 */
const BLOCKING_MAX = 100;
/** Consul counts a cancelled query until its wait is over, so this limit applies to running and cancelled ones together. */
const HELD_CONNECTIONS_MAX = 150;
/** The queries beyond these limits are asked one after another. A round of them begins at most this often. */
const ROUND_MS = 1_000;

/**
 * Runs blocking queries. Observers of the same query share one request. If there are more queries
 * than connections, the remaining ones are asked in turn without blocking. Their changes are noticed about a second
 * later.
 */
export class Watches {
  readonly #options: WatchesOptions;
  readonly #watches = new Map<string, SharedWatch>();
  readonly #polled = new Map<string, SharedWatch>();
  /** The times at which Consul frees the connections of cancelled queries. */
  #cancelledUntilMs: number[] = [];
  #isRound = false;
  #round: TimerHandle | undefined;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /**
   * Watches a query until the result is disposed. The observer receives the first answer, and later ones only if
   * their content differs.
   */
  watch(blockingQuery: BlockingQuery, observer: WatchObserver): Disposable {
    const key = keyOf(blockingQuery);
    const watch = this.#watches.get(key) ?? this.#polled.get(key) ?? this.#begin(key, blockingQuery);
    watch.add(observer);
    return {
      [Symbol.dispose]: () => {
        if (watch.remove(observer)) this.#end(key, watch);
      },
    };
  }

  /** Timers for callers that act some time after an answer. */
  get timers(): Timers {
    return this.#options.timers;
  }

  get size(): number {
    return this.#watches.size + this.#polled.size;
  }

  close(): void {
    for (const watch of [...this.#watches.values(), ...this.#polled.values()]) watch.stop();
    this.#watches.clear();
    this.#polled.clear();
    this.#round?.cancel();
  }

  #begin(key: string, blockingQuery: BlockingQuery): SharedWatch {
    const watch = new SharedWatch(blockingQuery, this.#options);
    if (!this.#mayBlock()) {
      this.#polled.set(key, watch);
      void this.#poll();
      return watch;
    }
    this.#watches.set(key, watch);
    watch.start();
    return watch;
  }

  #end(key: string, watch: SharedWatch): void {
    watch.stop();
    if (this.#polled.delete(key) || !this.#watches.delete(key)) return;
    this.#cancelledUntilMs.push(this.#options.clock.monotonicMs() + WAIT_MS + WAIT_MS / 16);
  }

  #mayBlock(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    this.#cancelledUntilMs = this.#cancelledUntilMs.filter((untilMs) => untilMs > nowMs);
    return this.#watches.size < Math.min(BLOCKING_MAX, HELD_CONNECTIONS_MAX - this.#cancelledUntilMs.length);
  }

  #promotePolled(): void {
    for (const [key, watch] of this.#polled) {
      if (!this.#mayBlock()) return;
      this.#polled.delete(key);
      this.#watches.set(key, watch);
      watch.start();
    }
  }

  async #poll(): Promise<void> {
    if (this.#isRound) return;
    this.#isRound = true;
    const beganMs = this.#options.clock.monotonicMs();
    // A query that joins during the round is asked in the same round.
    for (const [key, watch] of this.#polled) if (this.#polled.has(key)) await watch.askOnce();
    const restMs = ROUND_MS - (this.#options.clock.monotonicMs() - beganMs);
    this.#round = this.#options.timers.after(Math.max(0, restMs), () => {
      this.#isRound = false;
      this.#promotePolled();
      if (this.#polled.size > 0) void this.#poll();
    });
  }
}

/** One query with all its observers. */
class SharedWatch {
  readonly #blockingQuery: BlockingQuery;
  readonly #options: WatchesOptions;
  readonly #observers = new Set<WatchObserver>();
  readonly #abort = new AbortController();
  #last: Answer | undefined;
  /** The index or the hash of the last answer. */
  #position = "";
  #index = 0;
  /**
   * Whether the next query must ask for a consistent answer. A newly elected leader may still be loading its state and
   * answer with missing services or outdated traffic splits; a consistent answer waits until everything is loaded. It
   * is requested for the first query, and after every failure.
   */
  #isUnsure = true;
  #failures = 0;
  #retryAtMs = 0;
  #degraded: Failure | undefined;
  #idleCredit = IDLE_BURST;
  #creditAtMs = 0;
  #timer: TimerHandle | undefined;

  constructor(blockingQuery: BlockingQuery, options: WatchesOptions) {
    this.#blockingQuery = blockingQuery;
    this.#options = options;
  }

  add(observer: WatchObserver): void {
    this.#observers.add(observer);
    const last = this.#last;
    // Call the observer asynchronously, just as the first observer is called. A newer answer may reach it before that.
    const isDue = (): boolean => this.#observers.has(observer) && this.#last === last;
    if (last) this.#options.timers.after(0, () => isDue() && observer.changed(last));
    if (this.#degraded) observer.degraded(this.#degraded);
  }

  /** Returns true when no observer is left. */
  remove(observer: WatchObserver): boolean {
    return this.#observers.delete(observer) && this.#observers.size === 0;
  }

  start(): void {
    void this.#ask();
  }

  /** Asks once, without blocking, unless the pause after a failure is still running. */
  async askOnce(): Promise<void> {
    const { clock } = this.#options;
    if (clock.monotonicMs() < this.#retryAtMs) return;
    this.#position = "";
    if ((await this.#answer()) === "failed") this.#retryAtMs = clock.monotonicMs() + this.#backoffMs();
  }

  stop(): void {
    this.#abort.abort();
    this.#timer?.cancel();
  }

  async #ask(): Promise<void> {
    const outcome = await this.#answer();
    if (outcome === "failed") this.#soon(this.#backoffMs());
    else this.#soon(outcome === "changed" ? 0 : this.#idleMs());
  }

  async #answer(): Promise<"failed" | "changed" | "same"> {
    const answer = await this.#options.transport.send(this.#request());
    if (this.#abort.signal.aborted) return "same";
    const reason = reasonOf(answer, this.#blockingQuery);
    if (reason || !answer.ok) {
      this.#failed(reason as Failure);
      return "failed";
    }
    this.#recover();
    return this.#take(answer.value) ? "changed" : "same";
  }

  #request(): ConsulRequest {
    const { query = {}, by } = this.#blockingQuery;
    const position = this.#position === "" ? {} : { [by]: this.#position, wait: `${WAIT_MS}ms` };
    const consistency = this.#isUnsure ? consistentOf(this.#blockingQuery) : {};
    return {
      ...requestOf(this.#blockingQuery),
      query: { ...query, ...position, ...consistency },
      timeoutMs: WAIT_MS + WAIT_MS / 16 + MARGIN_MS,
      signal: this.#abort.signal,
    };
  }

  /** Stores an answer and its position. Returns true if the content is new. */
  #take({ status, headers, text }: ConsulAnswer): boolean {
    if (!this.#isCurrent(headers)) return false;
    this.#position = this.#nextPosition(headers);
    const answer = {
      text: status === 404 ? undefined : text,
      defaultPolicy: headers["x-consul-default-acl-policy"],
    };
    const last = this.#last;
    if (last && last.text === answer.text && last.defaultPolicy === answer.defaultPolicy) return false;
    this.#last = answer;
    this.#tell((observer) => observer.changed(answer));
    return true;
  }

  /**
   * Decides whether an answer counts. If the index is lower than before, the answer may come from a server with an
   * outdated state, so the query is repeated in consistent mode.
   */
  #isCurrent(headers: ConsulAnswer["headers"]): boolean {
    if (this.#blockingQuery.by === "hash") return true;
    const index = indexIn(headers);
    const isBehind = !this.#isUnsure && index < this.#index;
    this.#index = index;
    this.#isUnsure = isBehind;
    if (isBehind) this.#position = "";
    return !isBehind;
  }

  #nextPosition(headers: ConsulAnswer["headers"]): string {
    return this.#blockingQuery.by === "hash" ? (headers["x-consul-contenthash"] ?? "") : String(indexIn(headers));
  }

  #idleMs(): number {
    const nowMs = this.#options.clock.monotonicMs();
    this.#idleCredit = Math.min(IDLE_BURST, this.#idleCredit + (nowMs - this.#creditAtMs) / IDLE_INTERVAL_MS);
    this.#creditAtMs = nowMs;
    if (this.#idleCredit < 1) return (1 - this.#idleCredit) * IDLE_INTERVAL_MS;
    this.#idleCredit--;
    return 0;
  }

  #failed(reason: Failure): void {
    const wasHealthy = this.#degraded === undefined;
    this.#degraded = reason;
    this.#position = "";
    this.#isUnsure = true;
    if (wasHealthy) this.#tell((observer) => observer.degraded(reason));
  }

  #backoffMs(): number {
    const backoffMs = Math.min(RETRY_FIRST_MS * 2 ** Math.min(this.#failures++, 10), RETRY_MAX_MS);
    return backoffMs / 2 + this.#options.random.below(Math.ceil(backoffMs / 2) + 1);
  }

  #recover(): void {
    this.#failures = 0;
    if (this.#degraded === undefined) return;
    this.#degraded = undefined;
    this.#tell((observer) => observer.recovered());
  }

  /** Iterates over a copy: `add` already sends the latest answer to an observer that joins in the meantime. */
  #tell(say: (observer: WatchObserver) => void): void {
    const all = Array.from(this.#observers);
    for (const observer of all) say(observer);
  }

  #soon(delayMs: number): void {
    if (this.#abort.signal.aborted) return;
    if (delayMs <= 0) return void this.#ask();
    this.#timer = this.#options.timers.after(delayMs, () => void this.#ask());
  }
}

/** Reads the index of an answer; a missing one counts as 1. */
function indexIn(headers: ConsulAnswer["headers"]): number {
  return Math.max(1, Number(headers["x-consul-index"] ?? 0));
}

function reasonOf(answer: Result<ConsulAnswer>, blockingQuery: BlockingQuery): Failure | undefined {
  if (!answer.ok) return answer.failure;
  if (answer.value.status === 404) return undefined;
  return refusalOf(answer.value, requestOf(blockingQuery));
}

function keyOf({ path, query = {}, by, token }: BlockingQuery): string {
  return JSON.stringify([
    by,
    path,
    token?.reveal("authenticate"),
    Object.entries(query).toSorted(([left], [right]) => (left < right ? -1 : 1)),
  ]);
}
