import type { Worker } from "node:worker_threads";
import { assert, type Failure, failure, storageHint } from "#core/base";
import type { LogBatch } from "#core/log";
import { startWorker } from "./start-worker.ts";
import { appendCommands, commandBytes, encodeCommand, type LogCommand } from "./command.ts";
import { Ring } from "./ring.ts";
import type { WorkerReport, WorkerStart } from "./worker.ts";

/** Receives reports from the log. They arrive asynchronously, and never during a call to `append`. */
export interface LogListener {
  /** Every batch up to `epoch` is on disk. */
  durable(epoch: number, index: number, term: number): void;
  /** The log can no longer be trusted, so the process must stop. No other report follows. */
  fatal(reason: Failure): void;
  /**
   * The disk has no room for another segment (`isLow`), or has room again. While it is low, refuse writes from users,
   * because the rest of the current segment is reserved for what the server itself has to record.
   */
  lowSpace(isLow: boolean): void;
}

const RING_BYTES = 16 * 1024 * 1024;

/** A batch with the last index and term after it, as in the `persist` effect of core/raft. */
export type PersistBatch = LogBatch & { readonly index: number; readonly term: number };

/**
 * The main thread's handle to the open log. At most two groups of commands are in progress: the worker writes and syncs
 * the first, while the second gathers in shared memory. Commands that do not fit there wait in this object.
 */
export class LogHandle {
  readonly #worker: Worker;
  readonly #ring: Ring;
  readonly #listener: LogListener;
  #waiting: LogCommand[] = [];
  /** For each unfinished command, the batch that it completes, if any. */
  readonly #unfinished: (PersistBatch | undefined)[] = [];
  /** The number of commands that the worker has received and not finished. */
  #given = 0;
  #isFlushScheduled = false;
  #isOver = false;
  #isReady = false;
  #isLow = false;
  readonly #ready: Promise<void>;
  readonly #exited: Promise<void>;

  constructor(start: Omit<WorkerStart, "shared">, listener: LogListener) {
    this.#ring = Ring.ofBytes(RING_BYTES);
    this.#listener = listener;
    const workerData: WorkerStart = { ...start, shared: this.#ring.shared };
    this.#worker = startWorker("services/server/log/worker.js", workerData);
    this.#ready = new Promise((resolve, reject) => {
      this.#worker.once("error", reject);
      this.#worker.on("message", (message: WorkerReport) => {
        if (typeof message === "number") return this.#finished(message);
        if (message.type === "low-space") return this.#noteSpace(message.isLow);
        this.#isReady = true;
        resolve();
      });
    });
    this.#exited = new Promise((resolve) => {
      this.#worker.once("exit", () => {
        this.#fail("the log's worker ended");
        resolve();
      });
    });
    this.#worker.on("error", (error) => this.#fail(error.message, error));
  }

  /** Resolves when the worker has begun its segment. Rejects with the reason if it could not. */
  get ready(): Promise<void> {
    return this.#ready;
  }

  /** Queues a batch. `durable(epoch, …)` is called once this batch and everything before it is on disk. */
  append(batch: PersistBatch): void {
    const commands = appendCommands(batch);
    for (const command of commands) this.#enqueue(command, command === commands.at(-1) ? batch : undefined);
  }

  /** Recycles the segments that contain only entries before `before`. Those entries must be in a durable snapshot. */
  release(before: number): void {
    this.#enqueue({ type: "release", before });
  }

  /**
   * Writes everything that is queued, and then stops the worker. If the disk is full, writing could take forever, so
   * the worker is terminated at once, and unconfirmed batches remain unwritten.
   */
  async close(): Promise<void> {
    if (this.#isLow) return this.abandon();
    this.#enqueue({ type: "close" });
    await this.#exited;
  }

  /** Terminates the worker at once, without writing what is queued. */
  async abandon(): Promise<void> {
    this.#isOver = true;
    await this.#worker.terminate();
  }

  #enqueue(command: LogCommand, completed?: PersistBatch): void {
    assert(!this.#isOver, "the log is open");
    this.#waiting.push(command);
    this.#unfinished.push(completed);
    if (command.type === "close") this.#isOver = true;
    // An idle worker gets the command at once. Further commands of this turn will form the next group.
    if (this.#given === 0) return this.#flush();
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  /** Moves as many commands into the ring as fit. */
  #flush(): void {
    let count = 0;
    while (count < this.#waiting.length && this.#push(this.#waiting[count] as LogCommand)) count++;
    this.#waiting.splice(0, count);
    this.#given += count;
  }

  #push(command: LogCommand): boolean {
    return this.#ring.push(commandBytes(command), (target) => encodeCommand(command, target));
  }

  #noteSpace(isLow: boolean): void {
    this.#isLow = isLow;
    this.#listener.lowSpace(isLow);
  }

  #finished(commands: number): void {
    this.#given -= commands;
    assert(this.#given >= 0, "the worker does only what it was given");
    if (this.#waiting.length > 0) this.#flush();
    const confirmed = this.#unfinished.splice(0, commands).findLast((batch) => batch !== undefined);
    if (confirmed) this.#listener.durable(confirmed.epoch, confirmed.index, confirmed.term);
  }

  #fail(message: string, cause?: Error): void {
    if (this.#isOver || !this.#isReady) return;
    this.#isOver = true;
    const hint = `${storageHint(message, "check the disk")}, and start the agent again; it has stopped because it cannot tell which entries reached the disk`;
    this.#listener.fatal(failure("io", `raft log: ${message}`, { cause, hint }));
  }
}
