import { err, ok, type Result } from "#core/base";
import { readingOf } from "./calendar.ts";
import { type CronExpression, parseCron } from "./cron.ts";
import { isTimeZone, nextLaunchMs } from "./next-launch.ts";

const MINUTE_MS = 60_000;
/**
 * The time that is searched for the last end of a period. The `end` expression matches every day unless a clock
 * change skips its time, so two days and an hour are enough.
 */
const LOOK_BACK_MS = 49 * 60 * MINUTE_MS;

/** Recurring periods of time. Each lasts from a match of the cron expression `start` until the next match of `end`. */
export class RunningHours {
  readonly #start: CronExpression;
  readonly #end: CronExpression;
  readonly #timeZone: string;
  #known: { readonly minuteMs: number; readonly isIncluded: boolean } | undefined;

  private constructor(start: CronExpression, end: CronExpression, timeZone: string) {
    this.#start = start;
    this.#end = end;
    this.#timeZone = timeZone;
  }

  /** Parses running hours. `start` is a cron expression without seconds, and `end` has only a minute and an hour. */
  static parse(start: string, end: string, timeZone: string): Result<RunningHours> {
    if (![5, 6].includes(countFields(start)))
      return err(
        "invalid",
        'start needs minute, hour, day, month, weekday and optionally year, such as "30 9 * * MON-FRI *"',
      );
    if (countFields(end) !== 2) return err("invalid", 'end needs minute and hour, such as "0 16"');
    const [starts, ends] = [parseCron(start), parseCron(`${end} * * *`)];
    if (!starts.ok) return err("invalid", `start: ${starts.failure.message}`);
    if (!ends.ok) return err("invalid", `end: ${ends.failure.message}`);
    if (!isTimeZone(timeZone)) return err("invalid", 'timezone is unknown; use a name such as "Europe/Berlin"');
    return ok(new RunningHours(starts.value, ends.value, timeZone));
  }

  /**
   * Whether a time falls within a period. The answer changes only on the minute. If a start and an end coincide, the
   * start wins.
   */
  includes(timeMs: number): boolean {
    const minuteMs = timeMs - (timeMs % MINUTE_MS);
    if (this.#known?.minuteMs !== minuteMs) {
      const startMs = this.#nextMs(inYearsAround(this.#start, minuteMs), this.#latestEndMs(minuteMs) - 1);
      this.#known = { minuteMs, isIncluded: startMs <= minuteMs };
    }
    return this.#known.isIncluded;
  }

  /**
   * Finds the latest match of `end` at or before `timeMs`. It uses binary search, because the expression may match more
   * than a thousand times a day.
   */
  #latestEndMs(timeMs: number): number {
    let [lowMs, highMs] = [timeMs - LOOK_BACK_MS, timeMs];
    while (lowMs < highMs) {
      const middleMs = lowMs + Math.floor((highMs - lowMs) / 2 / MINUTE_MS) * MINUTE_MS;
      const endMs = this.#nextMs(this.#end, middleMs);
      if (endMs <= timeMs) lowMs = endMs;
      else highMs = middleMs;
    }
    return lowMs;
  }

  #nextMs(expression: CronExpression, afterMs: number): number {
    return nextLaunchMs([expression], this.#timeZone, afterMs) ?? Infinity;
  }
}

/**
 * Restricts an expression to the previous, current and next year. Otherwise, for a `start` that never matches, the node
 * would search all years up to 2099 once a minute.
 */
function inYearsAround(expression: CronExpression, timeMs: number): CronExpression {
  const { year } = readingOf({ seconds: timeMs / 1000, nanoseconds: 0, offsetMinutes: 0 });
  const years = [year - 1, year, year + 1].filter((each) => expression.years?.has(each) ?? true);
  return { ...expression, years: new Set(years) };
}

function countFields(text: string): number {
  return text.trim().split(/\s+/).length;
}
