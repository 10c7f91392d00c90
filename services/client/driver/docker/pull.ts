import { createInterface } from "node:readline";
import { err, ok, type Result, type TimerHandle } from "#core/base";
import { formatDuration } from "#core/values";
import { timeLimit } from "#client/waiting";
import type { Credentials } from "./credentials.ts";
import { type Daemon, daemonFailure } from "./daemon.ts";
import type { ImageReference } from "./reference.ts";
import type { Setup } from "./setup.ts";

/**
 * The delay of the first progress report. It doubles after each report, because every report becomes a task event and a
 * task keeps only its last few.
 */
const FIRST_REPORT_MS = 5_000;
/** Matches registry errors that a retry cannot fix. */
const FINAL = /manifest unknown|not found|repository does not exist|invalid reference/i;

export interface ProgressLine {
  readonly id?: string;
  readonly status?: string;
  readonly stream?: string;
  readonly error?: string;
  readonly progressDetail?: { readonly current?: number };
}

/** A task that waits for an image. */
export interface PullWaiter {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly noticed: (message: string) => void;
}

/** Reads the answer to a pull or a load, and throws the error that it may contain. */
export async function readProgress(input: NodeJS.ReadableStream, onLine?: (line: ProgressLine) => void): Promise<void> {
  // The reader passes on the errors of its input even after the loop has ended, and without a listener they would crash
  // the agent.
  const lines = createInterface({ input }).on("error", () => undefined);
  for await (const text of lines) {
    const line = JSON.parse(text || "{}") as ProgressLine;
    if (line.error !== undefined) throw new Error(line.error);
    onLine?.(line);
  }
}

/** The download of an image, which several tasks may share. It is cancelled when the last of them gives up. */
export class Pull {
  readonly done: Promise<Result<void>>;
  readonly #setup: Setup;
  readonly #what: string;
  readonly #abort = new AbortController();
  readonly #waiters = new Set<PullWaiter>();
  readonly #layerBytes = new Map<string, number>();
  readonly #completeLayers = new Set<string>();
  #silence: TimerHandle | undefined;
  #report: TimerHandle | undefined;

  constructor(daemon: Daemon, setup: Setup, image: ImageReference, credentials: Credentials | undefined) {
    this.#setup = setup;
    this.#what = `pull ${image.full}`;
    this.done = this.#download(daemon, image, credentials);
  }

  get isCancelled(): boolean {
    return this.#abort.signal.aborted;
  }

  join(waiter: PullWaiter): Promise<Result<void>> {
    const { timeoutMs, signal } = waiter;
    this.#waiters.add(waiter);
    return new Promise((resolve) => {
      const leave = (result: Result<void>): void => {
        timer.cancel();
        signal.removeEventListener("abort", stopped);
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.cancel();
        resolve(result);
      };
      const stopped = (): void => leave(err("cancelled", `failed to ${this.#what}: the task was stopped`));
      const timer = timeLimit(this.#setup.context.timers, timeoutMs, () =>
        leave(this.#late("it took more than", timeoutMs, "image_pull_timeout")),
      );
      signal.addEventListener("abort", stopped);
      if (signal.aborted) stopped();
      void this.done.then(leave);
    });
  }

  cancel(): void {
    this.#abort.abort(err("cancelled", `failed to ${this.#what}: it was cancelled`));
  }

  async #download(daemon: Daemon, image: ImageReference, credentials: Credentials | undefined): Promise<Result<void>> {
    const abortSignal = this.#abort.signal;
    this.#progressed({});
    this.#reportAfter(FIRST_REPORT_MS);
    try {
      const query = { fromImage: image.repository, tag: image.version, authconfig: credentials, abortSignal };
      await readProgress(await daemon.api.createImage(query), (line) => this.#progressed(line));
      return ok(undefined);
    } catch (cause) {
      if (abortSignal.aborted) return abortSignal.reason as Result<void>;
      const failed = daemonFailure(this.#what, cause);
      return !failed.ok && FINAL.test(failed.failure.message) ? err("invalid", failed.failure.message) : failed;
    } finally {
      this.#silence?.cancel();
      this.#report?.cancel();
    }
  }

  #progressed({ id = "", status, progressDetail }: ProgressLine): void {
    const limitMs = this.#setup.options.pull_activity_timeout;
    this.#silence?.cancel();
    this.#silence = timeLimit(this.#setup.context.timers, limitMs, () =>
      this.#abort.abort(this.#late("nothing arrived for", limitMs, "pull_activity_timeout")),
    );
    if (status === "Pulling fs layer" || status === "Downloading")
      this.#layerBytes.set(id, progressDetail?.current ?? 0);
    if (status === "Download complete" && this.#layerBytes.has(id)) this.#completeLayers.add(id);
  }

  #reportAfter(delayMs: number): void {
    this.#report = this.#setup.context.timers.after(delayMs, () => {
      const sizeMib = [...this.#layerBytes.values()].reduce((sum, bytes) => sum + bytes, 0) / 2 ** 20;
      const layers = `${this.#completeLayers.size} of ${this.#layerBytes.size} layers`;
      for (const { noticed } of this.#waiters) noticed(`Image pull progress: ${layers}, ${sizeMib.toFixed(1)} MiB`);
      this.#reportAfter(delayMs * 2);
    });
  }

  #late(reason: string, limitMs: number, key: string): Result<never> {
    return err(
      "timeout",
      `failed to ${this.#what}: ${reason} ${formatDuration(limitMs * 1e6)}; check the registry, or raise ${key}`,
    );
  }
}
