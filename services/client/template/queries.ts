import {
  backoffMs,
  err,
  type Failure,
  failureOf,
  type Logger,
  ok,
  type Random,
  type Result,
  type Secret,
  Semaphore,
  type TimerHandle,
  type Timers,
  type Turns,
} from "#core/base";
import type { SourceWatch } from "./task-watches.ts";

export interface ApiAnswer {
  readonly text: string;
  readonly index: number;
}

/**
 * Sends a GET request to the HTTP API of a server, or a POST request if there is a body. If the object does not exist,
 * the answer is the JSON text `null`.
 */
export type ReadApi = (
  path: string,
  bytesMax: number,
  signal: AbortSignal,
  nodeCredentials?: string,
  body?: string,
) => Promise<Result<ApiAnswer>>;

export interface QueryOptions {
  readonly readApi: ReadApi;
  /** Identifies the node to the servers, which let it read variables only in the namespaces of its allocations. */
  readonly credentials: { readonly nodeId: string; readonly secretId: Secret };
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly waitMs: number | undefined;
}

type Listener = (rows: unknown, responseLength: number) => void;
export type DenialListener = (reason: string) => void;

const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
const DEFAULT_WAIT_MS = 300_000;
/**
 * A request is aborted this long after its `wait` has passed. The margin covers the jitter that servers add, which is
 * up to a sixteenth of the wait.
 */
const LATE_MS = 45_000;
/** The pause between two requests, which doubles with each failure. */
const PAUSE_MS = 250;
const PAUSE_MS_MAX = 15_000;
/** The maximum number of blocking queries, each of which occupies a server connection. Further queries poll instead. */
const BLOCKING_MAX = 8;
const POLL_MS = 5_000;
/** The maximum number of polls in flight. First reads have as many places of their own, because tasks wait for them. */
const READS_MAX = 8;
/** A place stays empty for this long after a read, which limits the rate of requests. */
const REST_MS = 25;

interface Capacity {
  readonly blocking: Set<Query>;
  readonly firstReads: Semaphore;
  readonly polls: Semaphore;
  readonly turns: Turns;
}

/**
 * Watches services and variables through the HTTP API of the servers. All tasks of the node that need the same URL
 * share one blocking query.
 */
export class SharedQueries {
  readonly #options: QueryOptions;
  readonly #queries = new Map<string, Query>();
  readonly #capacity: Capacity;

  constructor(options: QueryOptions, turns: Turns) {
    this.#capacity = {
      blocking: new Set(),
      firstReads: new Semaphore(READS_MAX),
      polls: new Semaphore(READS_MAX),
      turns,
    };
    this.#options = options;
  }

  /**
   * Passes each answer for `path` to `listener`. `denied` is called only before the first answer, so a task that loses
   * a permission later keeps the values that it has.
   */
  watch(namespace: string, path: string, listener: Listener, denied?: DenialListener): SourceWatch {
    const query = this.#queries.get(path) ?? new Query(namespace, path, this.#options, this.#capacity);
    this.#queries.set(path, query);
    query.add(listener, denied);
    const stop = (): void => {
      if (!query.listeners.delete(listener) || query.listeners.size > 0) return;
      this.#queries.delete(path);
      query.stop();
    };
    return { stop, condition: () => ({ problem: query.problem }) };
  }
}

/** Repeats a request until it is stopped. While no server answers, tasks keep the values that they have. */
class Query {
  readonly listeners = new Set<Listener>();
  problem: Failure | undefined;
  #unanswered = new WeakMap<Listener, DenialListener>();
  readonly #path: string;
  readonly #options: QueryOptions;
  readonly #namespace: string;
  readonly #capacity: Capacity;
  /** The listeners that wait for their turn. They get only the answer that is newest by then. */
  readonly #behind = new Set<Listener>();
  #known: { readonly rows: unknown; readonly index: number; readonly length: number } | undefined;
  #failures = 0;
  #request: AbortController | undefined;
  #timer: TimerHandle;
  #withdraw: (() => void) | undefined;

  constructor(namespace: string, path: string, options: QueryOptions, capacity: Capacity) {
    this.#namespace = namespace;
    this.#capacity = capacity;
    this.#path = path;
    this.#options = options;
    this.#timer = options.timers.after(0, () => this.#askInTurn());
  }

  add(listener: Listener, denied: DenialListener | undefined): void {
    if (denied && !this.#known) this.#unanswered.set(listener, denied);
    this.listeners.add(listener);
    queueMicrotask(() => {
      if (this.#known) this.#tell(listener);
    });
  }

  stop(): void {
    this.#timer.cancel();
    this.#withdraw?.();
    this.#request?.abort();
    this.#capacity.blocking.delete(this);
  }

  #askInTurn(): void {
    const { blocking, firstReads, polls } = this.#capacity;
    if (blocking.size < BLOCKING_MAX) blocking.add(this);
    if (blocking.has(this)) return void this.#ask();
    const places = this.#known || this.#failures > 1 ? polls : firstReads;
    const begin = (): void =>
      void this.#ask().finally(() => this.#options.timers.after(REST_MS, () => places.release()));
    this.#withdraw = () => places.withdraw(begin, this.#namespace);
    places.acquire(begin, this.#namespace);
  }

  async #ask(): Promise<void> {
    const { timers, random, logger } = this.#options;
    // A server with too many connections refuses blocking queries, so the node falls back to polling after a failure.
    const usualMs = this.#capacity.blocking.has(this) && this.#failures === 0 ? PAUSE_MS : POLL_MS;
    const read = await this.#read().catch((thrown: unknown) => err("unavailable", failureOf(thrown).message));
    this.#timer.cancel();
    if (this.listeners.size === 0) return;
    this.problem = read.ok ? undefined : read.failure;
    this.#failures = read.ok ? 0 : this.#failures + 1;
    const pauseMs = backoffMs({ firstMs: usualMs, longestMs: PAUSE_MS_MAX }, this.#failures, random);
    this.#timer = timers.after(Math.ceil(pauseMs), () => this.#askInTurn());
    if (read.ok) return this.#deliver();
    if (read.failure.code === "denied") this.#deny(read.failure.message);
    if (this.#failures === 2)
      logger.log("warn", `templates cannot read ${this.#path}: ${read.failure.message}`, {
        hint: "tasks keep their files, and the agent will try again",
      });
  }

  #deliver(): void {
    this.#unanswered = new WeakMap();
    for (const listener of this.listeners) this.#tell(listener);
  }

  #tell(listener: Listener): void {
    if (this.#behind.has(listener)) return;
    this.#behind.add(listener);
    this.#capacity.turns.add(() => {
      this.#behind.delete(listener);
      if (this.#known && this.listeners.has(listener)) listener(this.#known.rows, this.#known.length);
    }, this.#namespace);
  }

  #deny(reason: string): void {
    this.#known = undefined;
    // Only a repeated denial is reported. The first one may answer a request that was sent for an earlier allocation,
    // before the current listeners joined this shared query.
    if (this.#failures > 1) for (const listener of this.listeners) this.#unanswered.get(listener)?.(reason);
  }

  async #read(): Promise<Result<void>> {
    const { readApi, credentials, timers, waitMs = DEFAULT_WAIT_MS } = this.#options;
    const request = (this.#request = new AbortController());
    // Start again at index 0 after a failure, because the servers may have been restored from a backup with a lower
    // index.
    const index = this.#failures > 0 || !this.#capacity.blocking.has(this) ? 0 : (this.#known?.index ?? 0);
    this.#timer = timers.after((index === 0 ? 0 : waitMs) + LATE_MS, () => request.abort());
    const node = `${credentials.nodeId}:${credentials.secretId.reveal("authenticate")}`;
    const answer = await readApi(
      `${this.#path}&index=${index}&wait=${waitMs}ms`,
      ANSWER_BYTES_MAX,
      request.signal,
      node,
    );
    if (!answer.ok) return answer;
    this.#known = { rows: JSON.parse(answer.value.text), index: answer.value.index, length: answer.value.text.length };
    return ok(undefined);
  }
}
