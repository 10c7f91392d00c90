import type { RescheduleEvent } from "./allocation.ts";
import type { ReschedulePolicy } from "./policy.ts";

/** The maximum number of attempts that an allocation remembers under an unlimited policy. */
const REMEMBERED = 5;
const NS_PER_MS = 1e6;

/**
 * Decides how long to wait before an allocation that failed at `failedAtMs` is replaced. `events` are the earlier
 * attempts. Returns undefined if the policy allows no further attempt.
 */
export function nextReschedule(
  policy: ReschedulePolicy | null,
  events: readonly RescheduleEvent[],
  failedAtMs: number,
): { readonly delayNs: number } | undefined {
  if (!policy) return undefined;
  if (!policy.unlimited && countedRescheduleEvents(policy, events, failedAtMs).length >= policy.attempts)
    return undefined;
  return { delayNs: delayOf(policy, events, failedAtMs) };
}

/** Adds an attempt to the earlier ones, and drops those that no longer matter. */
export function rescheduleEventsAfter(
  policy: ReschedulePolicy,
  events: readonly RescheduleEvent[],
  event: RescheduleEvent,
): readonly RescheduleEvent[] {
  const counted = policy.unlimited
    ? events.slice(1 - REMEMBERED)
    : countedRescheduleEvents(policy, events, event.rescheduleTimeMs);
  return [...counted, event];
}

/** Returns the attempts that count towards the limit at the time `atMs`. */
export function countedRescheduleEvents(
  { intervalNs }: ReschedulePolicy,
  events: readonly RescheduleEvent[],
  atMs: number,
): readonly RescheduleEvent[] {
  return events.filter(({ rescheduleTimeMs }) => atMs - rescheduleTimeMs < intervalNs / NS_PER_MS);
}

function delayOf(policy: ReschedulePolicy, events: readonly RescheduleEvent[], failedAtMs: number): number {
  const { delayNs, delayFunction, maxDelayNs } = policy;
  const last = events.at(-1);
  if (!last || (delayFunction !== "exponential" && delayFunction !== "fibonacci")) return delayNs;
  const grown = delayFunction === "exponential" ? 2 * last.delayNs : fibonacciDelay(policy, events);
  if (maxDelayNs === 0 || grown < maxDelayNs) return grown;
  // If the replacement ran for longer than `max_delay`, it was not just another failed start, so the delay is reset.
  const ranForNs = (failedAtMs - last.rescheduleTimeMs) * NS_PER_MS;
  return ranForNs > maxDelayNs ? delayNs : maxDelayNs;
}

function fibonacciDelay({ delayNs, maxDelayNs }: ReschedulePolicy, events: readonly RescheduleEvent[]): number {
  const [before, last] = [events.at(-2)?.delayNs, events.at(-1)?.delayNs ?? delayNs];
  // If the series was just reset after reaching `max_delay`, the delay before the reset must not be added.
  const hasBegunAgain = before === maxDelayNs && last === delayNs;
  return before === undefined || hasBegunAgain ? last : before + last;
}
