import type { Worker } from "node:worker_threads";
import { err, failureOf, type Result, type TimerHandle, type Timers } from "#core/base";
import { startWorker } from "#server/log";

const START_MS = 10_000;
/**
 * The time for which an answer may still arrive after the deadline. The main thread may have been too busy to receive
 * it in time.
 */
const GRACE_MS = 25;
/** The thread is terminated after it has been idle for this long, which frees its memory. */
const IDLE_MS = 30_000;

/** The time and memory that one request may take, and the number of requests that may wait. */
export interface ThreadLimits {
  readonly timeMs: number;
  readonly oldHeapMib: number;
  readonly youngHeapMib: number;
  readonly waiting: number;
}

/** Describes the work of a thread. */
export interface ThreadWork<Answer> {
  /** The built module that the thread runs. It posts "ready", and then an answer to each request. */
  readonly entry: string;
  /** The error message for a full queue, without the leading count, such as "job files are waiting to be parsed". */
  readonly waiting: string;
  /** The error text for a thread that fails. */
  readonly broken: string;
  /** Returns the answer to a request that reached its limit of time or memory. */
  readonly tooCostly: (limit: "time" | "memory") => Result<Answer>;
}

interface Task<Request, Answer> {
  readonly request: Request;
  readonly done: (outcome: Result<Answer>) => void;
}

/** Answers requests one after the other in a separate thread. If the thread does not answer in time, it is replaced. */
export class BoundedThread<Request, Answer> {
  readonly #work: ThreadWork<Answer>;
  readonly #limits: ThreadLimits;
  readonly #timers: Timers;
  readonly #waiting: Task<Request, Answer>[] = [];
  #running: Task<Request, Answer> | undefined;
  #worker: Worker | undefined;
  #isReady = false;
  #isClosed = false;
  /** Fires when the thread takes too long to start or to answer, or when it has been idle for too long. */
  #deadline: TimerHandle | undefined;

  constructor(work: ThreadWork<Answer>, limits: ThreadLimits, timers: Timers) {
    this.#work = work;
    this.#limits = limits;
    this.#timers = timers;
  }

  /**
   * Resolves with the answer, or with the result of `tooCostly` if the request exceeds a limit. Fails if the queue is
   * full, the server is stopping, or the thread crashes.
   */
  ask(request: Request): Promise<Result<Answer>> {
    if (this.#isClosed) return Promise.resolve(err("unavailable", "the server is stopping"));
    if (this.#waiting.length >= this.#limits.waiting)
      return Promise.resolve(
        err("too_many", `${this.#limits.waiting} ${this.#work.waiting}`, { hint: "try again in a second" }),
      );
    return new Promise((done) => {
      this.#waiting.push({ request, done });
      this.#next();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#deadline?.cancel();
    for (const { done } of [this.#running, ...this.#waiting.splice(0)].filter((task) => task !== undefined))
      done(err("unavailable", "the server is stopping"));
    this.#running = undefined;
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }

  #next(): void {
    if (this.#running !== undefined) return;
    if (this.#waiting.length === 0) return this.#rest();
    if (this.#worker === undefined) return this.#start();
    if (!this.#isReady) return;
    const task = this.#waiting.shift() as Task<Request, Answer>;
    this.#running = task;
    this.#worker.postMessage(task.request, []);
    const end = (): void => this.#end(this.#work.tooCostly("time"));
    this.#within(this.#limits.timeMs, () => this.#within(GRACE_MS, end));
  }

  #rest(): void {
    if (this.#worker !== undefined) this.#within(IDLE_MS, () => this.#drop());
  }

  #start(): void {
    const { oldHeapMib, youngHeapMib } = this.#limits;
    const resourceLimits = { maxOldGenerationSizeMb: oldHeapMib, maxYoungGenerationSizeMb: youngHeapMib };
    const worker = startWorker(this.#work.entry, undefined, resourceLimits);
    this.#worker = worker;
    this.#isReady = false;
    worker.unref();
    worker.on("message", (message: Answer | "ready") => this.#heard(worker, message));
    worker.on("error", (error) => this.#broke(worker, error));
    worker.on("exit", () => this.#broke(worker, new Error("the thread ended")));
    this.#within(START_MS, () => this.#broke(worker, new Error("the thread did not start")));
  }

  #heard(worker: Worker, message: Answer | "ready"): void {
    if (worker !== this.#worker) return;
    this.#deadline?.cancel();
    if (message !== "ready") return this.#finish({ ok: true, value: message });
    this.#isReady = true;
    this.#next();
  }

  #broke(worker: Worker, error: unknown): void {
    if (worker !== this.#worker) return;
    const isFull = (error as NodeJS.ErrnoException).code === "ERR_WORKER_OUT_OF_MEMORY";
    const outcome = isFull
      ? this.#work.tooCostly("memory")
      : err("internal", this.#work.broken, { cause: failureOf(error) });
    // If the thread failed before it got a request, the oldest waiting request gets the error.
    this.#running ??= this.#waiting.shift();
    this.#end(outcome);
  }

  /** Answers the current request and terminates its thread. */
  #end(outcome: Result<Answer>): void {
    this.#drop();
    this.#finish(outcome);
  }

  #finish(outcome: Result<Answer>): void {
    const task = this.#running;
    this.#running = undefined;
    task?.done(outcome);
    this.#next();
  }

  #drop(): void {
    this.#deadline?.cancel();
    const worker = this.#worker;
    this.#worker = undefined;
    void worker?.terminate();
  }

  #within(delayMs: number, run: () => void): void {
    this.#deadline?.cancel();
    this.#deadline = this.#timers.after(delayMs, run);
  }
}
