import { builtEntry, err, type Result } from "#core/base";
import { type Answer, encodeAnswer, type Pass, type TemplateText } from "#core/template";
import { type WorkerEnd, WorkerProcess } from "#integrations/worker-process";
import { PLUGIN_LIMIT_MS, type RenderJob, type RenderReply, type RenderSettings } from "./protocol.ts";

/**
 * The limits of one rendering. If a template exceeds them, the worker process is stopped and only this rendering fails.
 */
export interface RendererLimits {
  readonly timeMs: number;
  readonly memoryMib: number;
}

/**
 * The default limits. The time limit is just under a second, so that a timeout is reported within a second even though
 * stopping the worker takes time too.
 */
export const rendererLimits: RendererLimits = { timeMs: 900, memoryMib: 256 };
/**
 * The time limit is counted down in ticks of this length. If the agent is paused, a rendering therefore loses
 * only one tick.
 */
const TICK_MS = 100;
const START_LIMIT_MS = 30_000;
/** The time after which an idle worker process is stopped to free its memory. */
const IDLE_MS = 60_000;
const YOUNG_MIB = 32;

type Worker = WorkerProcess<RenderJob, RenderReply>;

interface Waiting {
  readonly job: Omit<RenderJob, "answers">;
  readonly answers: ReadonlyMap<string, Answer>;
  readonly resolve: (pass: Result<Pass>) => void;
}

/** Renders templates one after the other in a worker process. The process is started when it is first needed. */
export class TemplateRenderer {
  readonly #limits: RendererLimits;
  /** The queue needs no limit of its own, because each task waits for only one rendering at a time. */
  readonly #queue: Waiting[] = [];
  #worker: Worker | undefined;
  #current: Waiting | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #idle: NodeJS.Timeout | undefined;
  #isReady = false;
  #hasRendered = false;
  #isClosed = false;

  constructor(limits: RendererLimits = rendererLimits) {
    this.#limits = limits;
  }

  /**
   * Renders a template with the known answers. Fails with `timeout` or `too_large` if the template exceeds the limits,
   * and with `unavailable` if the worker cannot start or is killed.
   */
  render(text: TemplateText, answers: ReadonlyMap<string, Answer>, settings: RenderSettings): Promise<Result<Pass>> {
    if (this.#isClosed) return Promise.resolve(err("unavailable", "the renderer of templates is closed"));
    return new Promise((resolve) => {
      this.#queue.push({ job: { text, settings }, answers, resolve });
      this.#next();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { resolve } of this.#queue.splice(0)) resolve(err("cancelled", "the renderer of templates was closed"));
    this.#finish(err("cancelled", "the renderer of templates was closed"));
    await this.#stopWorker();
  }

  #next(): void {
    if (this.#current !== undefined || this.#isClosed) return;
    clearTimeout(this.#idle);
    if (this.#queue.length === 0) {
      this.#idle = setTimeout(() => void this.#stopWorker(), IDLE_MS).unref();
      return;
    }
    const worker = (this.#worker ??= this.#start());
    if (!this.#isReady) return;
    this.#current = this.#queue.shift();
    if (this.#current === undefined) return;
    const { settings } = this.#current.job;
    const limitMs = this.#limits.timeMs + (settings.denied.includes("plugin") ? 0 : PLUGIN_LIMIT_MS);
    const answers = Array.from(this.#current.answers, ([name, answer]) => [name, encodeAnswer(answer)] as const);
    this.#setDeadline(limitMs);
    worker.send({ ...this.#current.job, answers });
  }

  #setDeadline(limitMs: number): void {
    let leftMs = limitMs;
    this.#deadline = setInterval(() => {
      leftMs -= TICK_MS;
      if (leftMs <= 0) void this.#giveUp(limitMs);
    }, TICK_MS);
  }

  #start(): Worker {
    const heap = { oldHeapMib: this.#limits.memoryMib - YOUNG_MIB, youngHeapMib: YOUNG_MIB };
    this.#setDeadline(START_LIMIT_MS);
    return new WorkerProcess(builtEntry(import.meta.url, "services/client/template/worker.js"), heap, {
      heard: (message) => this.#received(message),
      ended: (end) => this.#failed(end),
    });
  }

  #received(message: RenderReply | "ready"): void {
    if (message === "ready") {
      clearInterval(this.#deadline);
      this.#isReady = true;
    } else {
      this.#hasRendered = true;
      this.#finish(message.pass);
    }
    this.#next();
  }

  /** Handles a worker that exited by itself, for example because it ran out of memory. */
  #failed({ isOutOfMemory, reason }: WorkerEnd): void {
    if (isOutOfMemory && this.#hasRendered && this.#current) return this.#repeat(this.#current);
    const failure = isOutOfMemory ? this.#exceeded("too_large", `${this.#limits.memoryMib} MiB of memory`) : undefined;
    this.#forget();
    this.#finish(failure ?? err("unavailable", `the process that renders templates failed (${reason})`));
    this.#next();
  }

  /** Blames the template that the worker has been given, if there is one. */
  #exceeded(code: "timeout" | "too_large", limit: string): Result<never> | undefined {
    return this.#current && err(code, `${this.#current.job.text.file}: execute: the template took more than ${limit}`);
  }

  /** Tries again in a new worker, because the caches of other tasks' templates may have filled the old one. */
  #repeat(current: Waiting): void {
    clearInterval(this.#deadline);
    this.#queue.unshift(current);
    this.#current = undefined;
    this.#forget();
    this.#next();
  }

  async #giveUp(limitMs: number): Promise<void> {
    const failure = this.#exceeded("timeout", `${limitMs} ms`);
    const stopped = this.#stopWorker();
    this.#finish(failure ?? err("unavailable", `the process that renders templates did not start in ${limitMs} ms`));
    await stopped;
    this.#next();
  }

  /**
   * Completes the current rendering. If the worker could not even start, this completes the first rendering in the
   * queue.
   */
  #finish(pass: Result<Pass>): void {
    clearInterval(this.#deadline);
    const settled = this.#current ?? (this.#isReady ? undefined : this.#queue.shift());
    this.#current = undefined;
    settled?.resolve(pass);
  }

  #forget(): Worker | undefined {
    const worker = this.#worker;
    this.#worker = undefined;
    this.#isReady = false;
    this.#hasRendered = false;
    return worker;
  }

  async #stopWorker(): Promise<void> {
    await this.#forget()?.stop();
  }
}
