import { backoffMs, type Random } from "#core/base";

const FIRST_RETRY_MS = 250;
const RETRY_MS_MAX = 15_000;
/** The maximum rate at which a task rereads secrets, whether they were returned, missing or refused. */
const REPEATED_READS_PER_SECOND_MAX = 10;

export function vaultRetryMs(earlierFailures: number, random: Random, longestMs = RETRY_MS_MAX): number {
  return backoffMs({ firstMs: FIRST_RETRY_MS, longestMs }, earlierFailures, random);
}

/**
 * Returns the pause before a missing or refused secret is requested again. It grows with the number of such secrets in
 * the task, so that no job can flood Vault.
 */
export function refusedRetryMs(earlierFailures: number, refusedCount: number, random: Random): number {
  const shareMs = (refusedCount * 1000) / REPEATED_READS_PER_SECOND_MAX;
  return Math.max(vaultRetryMs(earlierFailures, random), shareMs * (1 + random.fraction() / 2));
}

/** Limits the rate of one task's repeated reads, because a job could set very short `ttl` values in its own secrets. */
export class ReadBudget {
  #freeAtMs = -Infinity;

  /** Reserves the next free time slot for a read, and returns how long to wait for it. */
  reserveMs(monotonicMs: number): number {
    const atMs = Math.max(monotonicMs, this.#freeAtMs);
    this.#freeAtMs = atMs + 1000 / REPEATED_READS_PER_SECOND_MAX;
    return atMs - monotonicMs;
  }
}
