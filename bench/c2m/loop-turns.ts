import { fork } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { createHistogram, monitorEventLoopDelay } from "node:perf_hooks";

const RESOLUTION_MS = 5;
const IDLE_LOOP = fileURLToPath(new URL("./idle-loop.js", import.meta.url));
/** The processor time of the main thread in nanoseconds is the first number in this file (Linux only). */
const PROCESSOR_TIME = `/proc/self/task/${process.pid}/schedstat`;

/** The measurements of an event loop. All times are in milliseconds, and at p99.9 unless a field says otherwise. */
export interface LoopTimes {
  readonly delayMs: number;
  /** The delay at p99, for runs that are too short for p99.9. */
  readonly usualDelayMs: number;
  /** The delay of the event loop of an idle program that ran at the same time. */
  readonly idleDelayMs: number;
  /** The processor time of a turn. Other programs on the machine hardly change it. */
  readonly processorMs: number | undefined;
}

/** Measures the turns of this process's event loop. */
export class LoopTurns {
  readonly #delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  readonly #idle = fork(IDLE_LOOP, { execArgv: [] });
  readonly #turns = createHistogram();
  readonly #file = existsSync(PROCESSOR_TIME) ? openSync(PROCESSOR_TIME, "r") : undefined;
  readonly #buffer = Buffer.alloc(128);
  readonly #timer: NodeJS.Timeout;
  #lastNs: number;

  constructor() {
    this.#lastNs = this.#processorNs();
    this.#timer = setInterval(() => this.#endTurn(), RESOLUTION_MS);
    this.#delay.enable();
  }

  async stop(): Promise<LoopTimes> {
    this.#delay.disable();
    clearInterval(this.#timer);
    if (this.#file !== undefined) closeSync(this.#file);
    const answer = once(this.#idle, "message") as Promise<[number]>;
    this.#idle.send("stop");
    const [idleDelayMs] = await answer;
    const processorMs = this.#file === undefined ? undefined : this.#turns.percentile(99.9) / 1e6;
    const [delayMs, usualDelayMs] = [this.#delay.percentile(99.9) / 1e6, this.#delay.percentile(99) / 1e6];
    return { delayMs, usualDelayMs, idleDelayMs, processorMs };
  }

  #endTurn(): void {
    const nowNs = this.#processorNs();
    this.#turns.record(Math.max(1, nowNs - this.#lastNs));
    this.#lastNs = nowNs;
  }

  #processorNs(): number {
    if (this.#file === undefined) return 0;
    const length = readSync(this.#file, this.#buffer, 0, this.#buffer.length, 0);
    return Number.parseInt(this.#buffer.toString("latin1", 0, length), 10);
  }
}
