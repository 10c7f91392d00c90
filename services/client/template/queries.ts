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
  type TimerHandle,
  type Timers,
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

type Listener = (rows: unknown) => void;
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

/**
 * Watches services and variables through the HTTP API of the servers. All tasks of the node that need the same URL
 * share one blocking query.
 */
export class SharedQueries {
  readonly #options: QueryOptions;
  readonly #queries = new Map<string, Query>();
  readonly #blocking = new Set<Query>();

  constructor(options: QueryOptions) {
    this.#options = options;
  }

  /**
   * Passes each answer for `path` to `listener`. `denied` is called only before the first answer, so a task that loses
   * a permission later keeps the values that it has.
   */
  watch(path: string, listener: Listener, denied?: DenialListener): SourceWatch {
    const query = this.#queries.get(path) ?? new Query(path, this.#options, this.#blocking);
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
  readonly #blocking: Set<Query>;
  #known: { readonly rows: unknown; readonly index: number } | undefined;
  #failures = 0;
  #request: AbortController | undefined;
  #timer: TimerHandle;

  constructor(path: string, options: QueryOptions, blocking: Set<Query>) {
    this.#blocking = blocking;
    this.#path = path;
    this.#options = options;
    this.#timer = options.timers.after(0, () => void this.#ask());
  }

  add(listener: Listener, denied: DenialListener | undefined): void {
    if (denied && !this.#known) this.#unanswered.set(listener, denied);
    this.listeners.add(listener);
    queueMicrotask(() => {
      if (this.#known && this.listeners.has(listener)) listener(this.#known.rows);
    });
  }

  stop(): void {
    this.#timer.cancel();
    this.#request?.abort();
    this.#blocking.delete(this);
  }

  async #ask(): Promise<void> {
    const { timers, random, logger } = this.#options;
    if (this.#blocking.size < BLOCKING_MAX) this.#blocking.add(this);
    // A server with too many connections refuses blocking queries, so the node falls back to polling after a failure.
    const usualMs = this.#blocking.has(this) && this.#failures === 0 ? PAUSE_MS : POLL_MS;
    const read = await this.#read().catch((thrown: unknown) => err("unavailable", failureOf(thrown).message));
    this.#timer.cancel();
    if (this.listeners.size === 0) return;
    this.problem = read.ok ? undefined : read.failure;
    this.#failures = read.ok ? 0 : this.#failures + 1;
    const pauseMs = backoffMs({ firstMs: usualMs, longestMs: PAUSE_MS_MAX }, this.#failures, random);
    this.#timer = timers.after(Math.ceil(pauseMs), () => void this.#ask());
    if (read.ok) return this.#deliver(read.value);
    if (read.failure.code === "denied") this.#deny(read.failure.message);
    if (this.#failures === 2)
      logger.log("warn", `templates cannot read ${this.#path}: ${read.failure.message}`, {
        hint: "tasks keep their files, and the agent will try again",
      });
  }

  #deliver(rows: unknown): void {
    this.#unanswered = new WeakMap();
    for (const listener of this.listeners) listener(rows);
  }

  #deny(reason: string): void {
    this.#known = undefined;
    // Only a repeated denial is reported. The first one may answer a request that was sent for an earlier allocation,
    // before the current listeners joined this shared query.
    if (this.#failures > 1) for (const listener of this.listeners) this.#unanswered.get(listener)?.(reason);
  }

  async #read(): Promise<Result<unknown>> {
    const { readApi, credentials, timers, waitMs = DEFAULT_WAIT_MS } = this.#options;
    const request = (this.#request = new AbortController());
    this.#timer = timers.after(waitMs + LATE_MS, () => request.abort());
    // Start again at index 0 after a failure, because the servers may have been restored from a backup with a lower
    // index.
    const index = this.#failures > 0 || !this.#blocking.has(this) ? 0 : (this.#known?.index ?? 0);
    const node = `${credentials.nodeId}:${credentials.secretId.reveal("authenticate")}`;
    const answer = await readApi(
      `${this.#path}&index=${index}&wait=${waitMs}ms`,
      ANSWER_BYTES_MAX,
      request.signal,
      node,
    );
    if (!answer.ok) return answer;
    this.#known = { rows: JSON.parse(answer.value.text), index: answer.value.index };
    return ok(this.#known.rows);
  }
}
