import { backoffMs, type Random } from "#core/base";

const FIRST_RETRY_MS = 250;
const RETRY_MS_MAX = 15_000;
/** The rate at which a task asks again for secrets, whether they were given, missing or refused. */
const REPEATED_READS_PER_SECOND_MAX = 10;

export function vaultRetryMs(earlierFailures: number, random: Random, longestMs = RETRY_MS_MAX): number {
  return backoffMs({ firstMs: FIRST_RETRY_MS, longestMs }, earlierFailures, random);
}

/** The pause grows with the number of a task's secrets that are missing or refused, so that no job can flood Vault. */
export function refusedRetryMs(earlierFailures: number, refusedCount: number, random: Random): number {
  const shareMs = (refusedCount * 1000) / REPEATED_READS_PER_SECOND_MAX;
  return Math.max(vaultRetryMs(earlierFailures, random), shareMs * (1 + random.fraction() / 2));
}

/** Spaces the repeated reads of one task. A job can write the fields that say how soon its secrets are read again. */
export class ReadBudget {
  #freeAtMs = -Infinity;

  /** Reserves the next free moment, and returns the time until then. */
  reserveMs(monotonicMs: number): number {
    const atMs = Math.max(monotonicMs, this.#freeAtMs);
    this.#freeAtMs = atMs + 1000 / REPEATED_READS_PER_SECOND_MAX;
    return atMs - monotonicMs;
  }
}
