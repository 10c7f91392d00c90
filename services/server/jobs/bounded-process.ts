import { builtEntry, err, failureOf, FairQueue, type Result, type TimerHandle, type Timers } from "#core/base";
import { type HeapLimits, type WorkerEnd, WorkerProcess } from "#integrations/worker-process";

const START_MS = 10_000;
/**
 * The time for which an answer may still arrive after the deadline. The main thread may have been too busy to receive
 * it in time.
 */
const GRACE_MS = 25;
/** The process is terminated after it has been idle for this long, which frees its memory. */
const IDLE_MS = 30_000;

/** The time and memory that one request may take, and the number of requests that may wait. */
export interface ProcessLimits extends HeapLimits {
  readonly timeMs: number;
  readonly waiting: number;
}

/** Describes the work of a process. */
export interface ProcessWork<Answer> {
  /** The built module that the process runs. It calls `answerRequests`. */
  readonly entry: string;
  /** The error message for a full queue, without the leading count, such as "job files are waiting to be parsed". */
  readonly waiting: string;
  /** The error text for a process that fails. */
  readonly broken: string;
  /** Returns the answer to a request that reached its limit of time or memory. */
  readonly tooCostly: (limit: "time" | "memory") => Result<Answer>;
}

interface Task<Request, Answer> {
  readonly request: Request;
  readonly done: (outcome: Result<Answer>) => void;
}

/** Answers requests one after the other in a separate process. If the process does not answer in time, it is replaced. */
export class BoundedProcess<Request extends object, Answer> {
  readonly #work: ProcessWork<Answer>;
  readonly #limits: ProcessLimits;
  readonly #timers: Timers;
  readonly #waiting = new FairQueue<Task<Request, Answer>>();
  #running: Task<Request, Answer> | undefined;
  #worker: WorkerProcess<Request, Answer> | undefined;
  #isReady = false;
  #isClosed = false;
  /** Fires when the process takes too long to start or to answer, or when it has been idle for too long. */
  #deadline: TimerHandle | undefined;

  constructor(work: ProcessWork<Answer>, limits: ProcessLimits, timers: Timers) {
    this.#work = work;
    this.#limits = limits;
    this.#timers = timers;
  }

  /**
   * Resolves with the answer, or with the result of `tooCostly` if the request exceeds a limit. Fails if the queue is
   * full, the server is stopping, or the process crashes. Owners take turns, and a full queue makes room for an owner with few
   * requests at the expense of the one with the most.
   */
  ask(request: Request, owner: string): Promise<Result<Answer>> {
    if (this.#isClosed) return Promise.resolve(err("unavailable", "the server is stopping"));
    if (this.#waiting.size >= this.#limits.waiting) {
      const full = err("too_many", `${this.#limits.waiting} ${this.#work.waiting}`, { hint: "try again in a second" });
      const evicted = this.#waiting.evictFor(owner);
      if (!evicted) return Promise.resolve(full);
      evicted.done(full);
    }
    return new Promise((done) => {
      this.#waiting.push(owner, { request, done });
      this.#next();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#deadline?.cancel();
    for (let task = this.#running ?? this.#waiting.shift(); task; task = this.#waiting.shift())
      task.done(err("unavailable", "the server is stopping"));
    this.#running = undefined;
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.stop();
  }

  #next(): void {
    if (this.#running !== undefined) return;
    if (this.#waiting.size === 0) return this.#rest();
    if (this.#worker === undefined) return this.#start();
    if (!this.#isReady) return;
    const task = this.#waiting.shift() as Task<Request, Answer>;
    this.#running = task;
    const end = (): void => this.#end(this.#work.tooCostly("time"));
    // A busy server is slow to write a large request, and that must not count against the request's time limit.
    this.#within(START_MS, () => this.#broke({ isOutOfMemory: false, reason: "the process did not read the request" }));
    this.#worker.send(task.request, () => {
      if (this.#running === task) this.#within(this.#limits.timeMs, () => this.#within(GRACE_MS, end));
    });
  }

  #rest(): void {
    if (this.#worker !== undefined) this.#within(IDLE_MS, () => this.#drop());
  }

  #start(): void {
    this.#worker = new WorkerProcess(builtEntry(import.meta.url, this.#work.entry), this.#limits, {
      heard: (message) => this.#heard(message),
      ended: (end) => this.#broke(end),
    });
    this.#isReady = false;
    this.#within(START_MS, () => this.#broke({ isOutOfMemory: false, reason: "the process did not start" }));
  }

  #heard(message: Answer | "ready"): void {
    this.#deadline?.cancel();
    if (message !== "ready") return this.#finish({ ok: true, value: message });
    this.#isReady = true;
    this.#next();
  }

  #broke({ isOutOfMemory, reason }: WorkerEnd): void {
    const outcome = isOutOfMemory
      ? this.#work.tooCostly("memory")
      : err("internal", this.#work.broken, { cause: failureOf(new Error(reason)) });
    // If the process failed before it got a request, the next waiting request gets the error.
    this.#running ??= this.#waiting.shift();
    this.#end(outcome);
  }

  /** Answers the current request and terminates its process. */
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
    void worker?.stop();
  }

  #within(delayMs: number, run: () => void): void {
    this.#deadline?.cancel();
    this.#deadline = this.#timers.after(delayMs, run);
  }
}
