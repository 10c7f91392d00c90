import type { Random } from "#core/base";

const FIRST_RETRY_MS = 250;
const RETRY_MS_MAX = 15_000;

/** Returns the pause after a failure. The jitter keeps the nodes of a region from asking at the same moment. */
export function vaultRetryMs(earlierFailures: number, random: Random, longestMs = RETRY_MS_MAX): number {
  return Math.min(FIRST_RETRY_MS * 2 ** earlierFailures, longestMs) * (1 - random.fraction() / 2);
}
