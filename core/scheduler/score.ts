const TABLE_SIZE = 4096;
const SCORE_MAX = 18;

/**
 * The values of 10^x for x between 0 and 1. With `Math.pow` instead of this table, scoring would take ten times as
 * long.
 */
const powersOfTen = Float64Array.from({ length: TABLE_SIZE + 1 }, (_, index) => 10 ** (index / TABLE_SIZE));

/** Whether allocations are packed onto few nodes or spread over many. */
export type Algorithm = "binpack" | "spread";

/**
 * Scores how well an allocation fits, from 0 to 1. The formula is Nomad's: with "binpack", (20 - 10^freeCpu -
 * 10^freeMemory) / 18. This function reads the powers from a table, which is precise enough for ranking.
 */
export function rankFit(freeCpu: number, freeMemory: number, algorithm: Algorithm): number {
  return normalise(tablePower(freeCpu) + tablePower(freeMemory), algorithm);
}

/** Computes the score of `rankFit` exactly, for reports. */
export function exactFit(freeCpu: number, freeMemory: number, algorithm: Algorithm): number {
  return normalise(10 ** freeCpu + 10 ** freeMemory, algorithm);
}

function tablePower(fraction: number): number {
  return powersOfTen[Math.min(TABLE_SIZE, fraction > 0 ? (fraction * TABLE_SIZE + 0.5) | 0 : 0)] as number;
}

function normalise(total: number, algorithm: Algorithm): number {
  const score = algorithm === "binpack" ? 20 - total : total - 2;
  return score > SCORE_MAX ? 1 : score > 0 ? score / SCORE_MAX : 0;
}
