import type { SinceBoot } from "#core/runner";
import type { AllocEnvironment } from "./contract.ts";

/** Measures the time since an allocation began with the machine's uptime, because the wall clock may jump. */
export class RunDuration {
  readonly #environment: AllocEnvironment;
  #began: SinceBoot | undefined;

  constructor(environment: AllocEnvironment, began: SinceBoot | undefined) {
    this.#environment = environment;
    this.#began = began;
  }

  /** The beginning, which must be stored for the next agent. */
  get began(): SinceBoot | undefined {
    return this.#began;
  }

  begin(): void {
    this.#began = this.#environment.sinceBoot();
  }

  /** Falls back on the wall clock after a reboot, and for an allocation that an older version began. */
  elapsedMs(beganAtMs: number): number {
    const { boot, uptimeMs } = this.#environment.sinceBoot();
    if (this.#began?.boot === boot && this.#began.uptimeMs <= uptimeMs) return uptimeMs - this.#began.uptimeMs;
    return this.#environment.clock.nowMs() - beganAtMs;
  }
}
