import type { CallerReading } from "./window.ts";

/**
 * Finds a reason to roll back immediately, whatever has been counted. Returns undefined if there is none. `isReached`
 * says whether the shares of the current step are in force.
 */
export function troubleOf(callers: readonly CallerReading[], isReached: boolean): string | undefined {
  for (const { id, refusal, canary } of callers) {
    if (refusal !== undefined) return `${id} refused the configuration: ${refusal}`;
    // Before the shares are in force, a caller's proxy may not know the new version yet.
    if (!isReached || canary.healthy !== 0) continue;
    return canary.ejected > 0
      ? `${id} excludes every endpoint of the new version because of errors`
      : `${id} has no healthy endpoint of the new version`;
  }
  return undefined;
}

/**
 * Whether only the new version can answer requests, so that a rollback would make all of them fail. If even one caller
 * still sees a healthy endpoint of stable, the result is false, because the other callers may have an outdated
 * configuration.
 */
export function isOnlyNewServing(callers: readonly CallerReading[]): boolean {
  const known = callers.filter(({ stable }) => stable.healthy !== undefined);
  return known.length > 0 && known.every(({ stable, canary }) => stable.healthy === 0 && canary.healthy !== 0);
}
