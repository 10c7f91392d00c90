import { type CronExpression, type CronTime, nextCron } from "./cron.ts";
import { ZoneClock } from "./time-zone.ts";

/** The maximum number of cached clocks. There are about 600 time zones, so only variant spellings can exceed it. */
const CLOCKS_MAX = 1000;
/**
 * An expression counts as never matching once clock changes have skipped all its times in this many years in a row.
 * Searching on until 2099 would block a server, because reading a clock is slow.
 */
const SKIPPED_YEARS_MAX = 5;

/** The clocks of the time zones in use. They are cached, because creating one takes much longer than reading it. */
const clocks = new Map<string, ZoneClock>();

/**
 * Finds the first time after `afterMs` at which the clocks of a time zone, given by its IANA name, match one of the
 * expressions. Both times are milliseconds since 1970. The result is undefined if nothing matches up to 2099 (but see
 * `SKIPPED_YEARS_MAX`), or if the platform does not know the time zone.
 *
 * A time that a clock change skips does not exist, so nothing is launched for it. A time that a clock change repeats
 * exists twice, and so does its launch.
 */
export function nextLaunchMs(
  expressions: readonly CronExpression[],
  timeZone: string,
  afterMs: number,
): number | undefined {
  const clock = clockOf(timeZone);
  if (!clock) return undefined;
  const candidates = expressions.flatMap((expression) => nextOf(expression, clock, afterMs) ?? []);
  return candidates.length === 0 ? undefined : Math.min(...candidates);
}

/** Whether the platform knows a time zone. */
export function isTimeZone(name: string): boolean {
  return clockOf(name) !== undefined;
}

function clockOf(timeZone: string): ZoneClock | undefined {
  const known = clocks.get(timeZone);
  if (known) return known;
  const clock = newClock(timeZone);
  if (!clock) return undefined;
  if (clocks.size >= CLOCKS_MAX) clocks.clear();
  clocks.set(timeZone, clock);
  return clock;
}

function newClock(timeZone: string): ZoneClock | undefined {
  try {
    return new ZoneClock(timeZone);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function nextOf(expression: CronExpression, clock: ZoneClock, afterMs: number): number | undefined {
  const next = nextMatch(expression, clock, clock.timeAt(afterMs), afterMs);
  const repeatMs = clock.nextRepeatMs(afterMs);
  if (repeatMs === undefined || (next !== undefined && next < repeatMs)) return next;
  // The clocks go back before the next match. Local times that have already passed occur again, and one of them may
  // match.
  const first = clock.timeAt(repeatMs);
  return nextMatch(expression, clock, { ...first, second: first.second - 1 }, repeatMs - 1);
}

/** Finds the first match after the local time `shown` that exists in this time zone and is later than `afterMs`. */
function nextMatch(expression: CronExpression, clock: ZoneClock, shown: CronTime, afterMs: number): number | undefined {
  const skippedYears = new Set<number>();
  for (let time = nextCron(expression, shown); time !== undefined; time = nextCron(expression, time)) {
    const moments = clock.momentsOf(time);
    const ms = moments.find((moment) => moment > afterMs);
    if (ms !== undefined) return ms;
    if (moments.length > 0) continue;
    if (skippedYears.add(time.year).size >= SKIPPED_YEARS_MAX) return undefined;
    // This local time does not exist. Clock changes skip whole quarter hours, so jump to the end of this quarter hour
    // instead of trying the rest of it second by second.
    time = { ...time, minute: time.minute - (time.minute % 15) + 14, second: 59 };
  }
  return undefined;
}
