import type { Random } from "#core/base";

const FIRST_RETRY_MS = 250;
const RETRY_MS_MAX = 15_000;
/** The rate at which a task asks again for secrets that are missing or refused. */
const REFUSED_RETRIES_PER_SECOND_MAX = 10;

/** Returns the pause after a failure. The jitter keeps the nodes of a region from asking at the same moment. */
export function vaultRetryMs(earlierFailures: number, random: Random, longestMs = RETRY_MS_MAX): number {
  return Math.min(FIRST_RETRY_MS * 2 ** earlierFailures, longestMs) * (1 - random.fraction() / 2);
}

/** The pause grows with the number of a task's secrets that are missing or refused, so that no job can flood Vault. */
export function refusedRetryMs(earlierFailures: number, refusedCount: number, random: Random): number {
  const shareMs = (refusedCount * 1000) / REFUSED_RETRIES_PER_SECOND_MAX;
  return Math.max(vaultRetryMs(earlierFailures, random), shareMs * (1 + random.fraction() / 2));
}
