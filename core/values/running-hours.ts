import { err, ok, type Result } from "#core/base";
import { type CronExpression, parseCron } from "./cron.ts";
import { isTimeZone, nextLaunchMs } from "./next-launch.ts";

const MINUTE_MS = 60_000;
/** There is an end on every day, unless a clock change skips it. Short spans come first, because ends may be frequent. */
const LOOK_BACK_MINUTES = [1, 60, 24 * 60, 49 * 60];

/** Recurring periods, each of which lasts from a start until the next end. */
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

  /** `start` is a cron expression without seconds, and `end` has only its first two fields. */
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

  /** The answer changes only at full minutes. If a start and an end coincide, the start wins. */
  includes(timeMs: number): boolean {
    const minuteMs = timeMs - (timeMs % MINUTE_MS);
    if (this.#known?.minuteMs !== minuteMs) {
      const startMs = this.#nextMs(this.#start, this.#latestEndMs(minuteMs) - 1);
      this.#known = { minuteMs, isIncluded: startMs <= minuteMs };
    }
    return this.#known.isIncluded;
  }

  #latestEndMs(timeMs: number): number {
    const after = (ms: number): number => this.#nextMs(this.#end, ms);
    const earliest = LOOK_BACK_MINUTES.map((minutes) => after(timeMs - minutes * MINUTE_MS));
    let latestMs = earliest.find((ms) => ms <= timeMs) ?? timeMs;
    for (let nextMs = after(latestMs); nextMs <= timeMs; nextMs = after(nextMs)) latestMs = nextMs;
    return latestMs;
  }

  #nextMs(expression: CronExpression, afterMs: number): number {
    return nextLaunchMs([expression], this.#timeZone, afterMs) ?? Infinity;
  }
}

function countFields(text: string): number {
  return text.trim().split(/\s+/).length;
}
