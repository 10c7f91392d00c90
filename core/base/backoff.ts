import type { Random } from "./contracts.ts";

interface Backoff {
  readonly firstMs: number;
  readonly longestMs: number;
}

/**
 * Returns a delay that doubles with each earlier failure. It is shortened by up to half at random, which keeps the
 * nodes of a region from retrying at the same moment.
 */
export function backoffMs({ firstMs, longestMs }: Backoff, earlierFailures: number, random: Random): number {
  return Math.min(firstMs * 2 ** earlierFailures, longestMs) * (1 - random.fraction() / 2);
}
