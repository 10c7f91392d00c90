import { daysFromCivil, readingOf } from "./calendar.ts";
import type { CronTime } from "./cron.ts";

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** Clock changes happen only on the quarter hour. */
const QUARTER_MS = 15 * MINUTE_MS;
/** A clock change repeats at most this much time. */
const REPEAT_MAX_MS = 180 * MINUTE_MS;
const OFFSETS_MAX = 2000;

/** Converts between timestamps and the local time of a time zone, which is given by its IANA name. */
export class ZoneClock {
  readonly #format: Intl.DateTimeFormat;
  /** Caches the UTC offset of each quarter hour. Asking the platform takes a hundred times longer. */
  readonly #offsets = new Map<number, number>();

  constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat("en-US", {
      timeZone,
      hourCycle: "h23",
      year: "numeric",
      month: "numeric",
      day: "numeric",
      hour: "numeric",
      minute: "numeric",
      second: "numeric",
    });
  }

  timeAt(ms: number): CronTime {
    const seconds = Math.floor(ms / SECOND_MS);
    return readingOf({ seconds, nanoseconds: 0, offsetMinutes: this.#offsetMs(ms) / MINUTE_MS });
  }

  /**
   * Returns the moments at which the clocks show this time, in milliseconds since 1970. There is one on most days, none
   * if a clock change skips the time, and two if a clock change repeats it.
   */
  momentsOf(time: CronTime): number[] {
    const asUtcMs = utcMs(time);
    const offsets = new Set([asUtcMs - DAY_MS, asUtcMs + DAY_MS].map((ms) => this.#offsetMs(ms)));
    return [...offsets]
      .filter((offsetMs) => this.#offsetMs(asUtcMs - offsetMs) === offsetMs)
      .map((offsetMs) => asUtcMs - offsetMs)
      .sort((left, right) => left - right);
  }

  /** If the clocks go back within `REPEAT_MAX_MS` after `afterMs`, returns the moment of that change. */
  nextRepeatMs(afterMs: number): number | undefined {
    const offsetMs = this.#offsetMs(afterMs);
    const endMs = afterMs + REPEAT_MAX_MS;
    if (this.#offsetMs(endMs) >= offsetMs) return undefined;
    let quarter = Math.floor(afterMs / QUARTER_MS);
    while (this.#offsetMs(quarter * QUARTER_MS) >= offsetMs) quarter++;
    return quarter * QUARTER_MS;
  }

  /** Returns how far the clocks are ahead of UTC. */
  #offsetMs(ms: number): number {
    const quarter = Math.floor(ms / QUARTER_MS);
    const known = this.#offsets.get(quarter);
    if (known !== undefined) return known;
    if (this.#offsets.size >= OFFSETS_MAX) this.#offsets.clear();
    const offsetMs = utcMs(this.#shownAt(quarter * QUARTER_MS)) - quarter * QUARTER_MS;
    this.#offsets.set(quarter, offsetMs);
    return offsetMs;
  }

  #shownAt(ms: number): CronTime {
    const parts = new Map(this.#format.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
    const part = (name: Intl.DateTimeFormatPartTypes): number => parts.get(name) ?? 0;
    const [year, month, day] = [part("year"), part("month"), part("day")];
    return { year, month, day, hour: part("hour"), minute: part("minute"), second: part("second") };
  }
}

function utcMs({ hour, minute, second, ...date }: CronTime): number {
  return (((daysFromCivil(date) * 24 + hour) * 60 + minute) * 60 + second) * SECOND_MS;
}
