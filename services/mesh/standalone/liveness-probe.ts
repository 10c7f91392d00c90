import type { Logger, Result } from "#core/base";

/** Envoy counts as hung after this many unanswered probes in a row. Each probe times out after five seconds. */
const MISSES_MAX = 2;

export interface LivenessProbeOptions {
  /** Sends a probe that Envoy's main thread must answer. */
  readonly ask: () => Promise<Result<unknown>>;
  readonly pid: () => number | undefined;
  readonly logger: Logger;
}

/**
 * Detects a hung Envoy. A suspended or deadlocked Envoy keeps its connections and its listener open, so neither the
 * control plane nor a TCP health check notices that it no longer answers requests.
 */
export class LivenessProbe {
  readonly #options: LivenessProbeOptions;
  #misses = 0;
  #isAsking = false;

  constructor(options: LivenessProbeOptions) {
    this.#options = options;
  }

  get isSilent(): boolean {
    return this.#misses >= MISSES_MAX;
  }

  /** Probes Envoy, unless the previous probe is still pending. */
  async check(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const answer = await this.#options.ask();
    this.#isAsking = false;
    const wasSilent = this.isSilent;
    if (answer.ok) this.#misses = 0;
    // Only a timeout counts as a miss. After other failures, such as a deleted admin socket, Envoy may still be serving
    // requests.
    else if (answer.failure.code === "timeout") this.#misses++;
    if (this.isSilent !== wasSilent) this.#report();
  }

  #report(): void {
    const { logger, pid } = this.#options;
    if (!this.isSilent) return logger.log("info", "Envoy answers again");
    logger.log("warn", "Envoy does not answer, so its service gets no requests through it", {
      hint: `if it does not recover, end process ${pid()}; Envoy is then started again`,
    });
  }
}
