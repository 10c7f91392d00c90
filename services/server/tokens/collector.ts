import { ok, type Result, type TimerHandle } from "#core/base";
import { firstBatch } from "./batch.ts";
import type { TokenPorts } from "./ports.ts";

const INTERVAL_MS = 60_000;

/** Removes expired tokens. This only frees space, because a token stops working as soon as it expires. */
export class Collector {
  readonly #ports: TokenPorts;
  readonly #ageMs: number;
  #timer: TimerHandle | undefined;

  constructor(ports: TokenPorts, ageMs: number) {
    this.#ports = ports;
    this.#ageMs = ageMs;
  }

  lead(isLeader: boolean): void {
    this.#timer?.cancel();
    this.#timer = isLeader ? this.#ports.timers.after(INTERVAL_MS, () => void this.#runRound()) : undefined;
  }

  /** Removes the tokens that expired at least `ageMs` ago. */
  async collect(ageMs: number): Promise<Result<void>> {
    const { store, propose, clock } = this.#ports;
    const cutoffMs = clock.nowMs() - ageMs;
    for (;;) {
      const accessorIds = firstBatch(store().tokens.expiredAt(cutoffMs)).map(({ accessorId }) => accessorId);
      if (accessorIds.length === 0) return ok(undefined);
      const written = await propose({ name: "tokensDelete", payload: { accessorIds } });
      if (!written.ok) return written;
    }
  }

  async #runRound(): Promise<void> {
    const collected = await this.collect(this.#ageMs);
    if (!this.#timer) return;
    if (!collected.ok) this.#ports.logger.log("warn", `expired tokens were not removed: ${collected.failure.message}`);
    this.lead(true);
  }
}
