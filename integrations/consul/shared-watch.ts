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
export const WAIT_MS = 30_000;
/**
 * The allowance for a slow network in the timeout of a blocking query. The timeout is the sum of `WAIT_MS`, Consul's
 * own jitter of up to a sixteenth of that, and this margin.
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
/** The timeout of a poll is short, because a poll does not block and other polls wait for it to finish. */
const POLL_TIMEOUT_MS = 10_000;
const POLL_PAUSE_MS = 500;

/** Repeats one blocking query, or polls it, and passes each new answer to all its observers. */
export class SharedWatch {
  /** The number of observers of each owner. An owner is a party that watches the query, such as an allocation. */
  readonly owners = new Map<string, number>();
  readonly #blockingQuery: BlockingQuery;
  readonly #options: WatchesOptions;
  readonly #handOver: () => boolean;
  readonly #observers = new Map<WatchObserver, string>();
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
  #pollAtMs = 0;
  #degraded: Failure | undefined;
  #idleCredit = IDLE_BURST;
  #creditAtMs = 0;
  #timer: TimerHandle | undefined;

  /** `handOver` is called after each blocking request. If it returns true, another query has taken the connection. */
  constructor(blockingQuery: BlockingQuery, options: WatchesOptions, handOver: () => boolean) {
    this.#handOver = handOver;
    this.#blockingQuery = blockingQuery;
    this.#options = options;
  }

  add(observer: WatchObserver, owner: string): void {
    if (!this.#observers.has(observer)) this.owners.set(owner, (this.owners.get(owner) ?? 0) + 1);
    this.#observers.set(observer, owner);
    const last = this.#last;
    // Send the last answer asynchronously, as the first observer got it. Skip it if a newer answer arrives first.
    const isDue = (): boolean => this.#observers.has(observer) && this.#last === last;
    if (last) this.#options.timers.after(0, () => isDue() && observer.changed(last));
    if (this.#degraded) observer.degraded(this.#degraded);
  }

  /** Returns false if the observer has already been removed. */
  remove(observer: WatchObserver): boolean {
    const owner = this.#observers.get(observer);
    if (owner === undefined) return false;
    const count = (this.owners.get(owner) ?? 0) - 1;
    if (count > 0) this.owners.set(owner, count);
    else this.owners.delete(owner);
    return this.#observers.delete(observer);
  }

  start(): void {
    void this.#ask();
  }

  get isPolling(): boolean {
    return this.#pollAtMs === Infinity;
  }

  get isPollDue(): boolean {
    return this.#options.clock.monotonicMs() >= this.#pollAtMs;
  }

  /**
   * Sends the query once, without blocking. A short pause follows, so that a query with several owners is not sent once
   * per owner.
   */
  async poll(): Promise<void> {
    this.#pollAtMs = Infinity;
    this.#position = "";
    const pauseMs = (await this.#answer(POLL_TIMEOUT_MS)) === "failed" ? this.#backoffMs() : 0;
    this.#pollAtMs = this.#options.clock.monotonicMs() + Math.max(pauseMs, POLL_PAUSE_MS);
  }

  stop(): void {
    this.#abort.abort();
    this.#timer?.cancel();
  }

  async #ask(): Promise<void> {
    const outcome = await this.#answer(WAIT_MS + WAIT_MS / 16 + MARGIN_MS);
    if (this.#abort.signal.aborted || this.#handOver()) return;
    if (outcome === "failed") this.#soon(this.#backoffMs());
    else this.#soon(outcome === "changed" ? 0 : this.#idleMs());
  }

  async #answer(timeoutMs: number): Promise<"failed" | "changed" | "same"> {
    const answer = await this.#options.transport.send(this.#request(timeoutMs));
    if (this.#abort.signal.aborted) return "same";
    const reason = reasonOf(answer, this.#blockingQuery);
    if (reason || !answer.ok) {
      this.#failed(reason as Failure);
      return "failed";
    }
    this.#recover();
    return this.#take(answer.value) ? "changed" : "same";
  }

  #request(timeoutMs: number): ConsulRequest {
    const { query = {}, by } = this.#blockingQuery;
    const position = this.#position === "" ? {} : { [by]: this.#position, wait: `${WAIT_MS}ms` };
    const consistency = this.#isUnsure ? consistentOf(this.#blockingQuery) : {};
    return {
      ...requestOf(this.#blockingQuery),
      query: { ...query, ...position, ...consistency },
      timeoutMs,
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

  /** Returns the delay before the next query after an unchanged answer. It is a token bucket of size `IDLE_BURST`. */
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

  /**
   * Calls all observers. It iterates over a copy, because `add` already sends the latest answer to an observer that
   * joins in the meantime.
   */
  #tell(say: (observer: WatchObserver) => void): void {
    const all = Array.from(this.#observers.keys());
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
