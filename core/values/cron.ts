import { err, ok, type Result } from "#core/base";
import { daysFromCivil, daysInMonth, weekdayOf } from "./calendar.ts";

/**
 * A cron expression: `[second] minute hour day month weekday [year]`. Fields may contain lists, ranges, steps and
 * names, and the day fields also `L`, `W` and `#`. Macros such as `@hourly` work too. Only an expression with all seven
 * fields sets the second; otherwise it is 0. If the year is left out, every year up to 2099 matches.
 */
export interface CronExpression {
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly months: ReadonlySet<number>;
  readonly years: ReadonlySet<number> | undefined;
  /** Whether the expression includes this day. */
  readonly matchesDay: (year: number, month: number, day: number) => boolean;
}

/** A date and time of day. The caller decides which time zone it refers to. */
export interface CronTime {
  readonly year: number;
  readonly month: number;
  readonly day: number;
  readonly hour: number;
  readonly minute: number;
  readonly second: number;
}

const macros: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "@annually": "0 0 0 1 1 * *",
    "@yearly": "0 0 0 1 1 * *",
    "@monthly": "0 0 0 1 * * *",
    "@weekly": "0 0 0 * * 0 *",
    "@daily": "0 0 0 * * * *",
    "@midnight": "0 0 0 * * * *",
    "@hourly": "0 0 * * * * *",
  }),
);
const monthNames = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const dayNames = "sun mon tue wed thu fri sat".split(" ");
const YEAR_MIN = 1970;
const YEAR_MAX = 2099;
const TEXT_MAX = 512;

class FieldFault extends Error {
  override readonly name = "FieldFault";
}

interface FieldSpec {
  readonly name: string;
  readonly low: number;
  readonly high: number;
  readonly names?: readonly string[];
}

/** Reads a cron expression. The failure names the field that is wrong. */
export function parseCron(text: string): Result<CronExpression> {
  if (text.length > TEXT_MAX) return err("invalid", "the expression is too long");
  const fields = (macros.get(text.trim().toLowerCase()) ?? text).trim().split(/\s+/);
  if (fields.length < 5) return err("invalid", "missing field(s)");
  if (fields.length > 7) return err("invalid", "too many fields");
  const [second, minute, hour, day, month, weekday, year] =
    fields.length === 5 ? ["0", ...fields, "*"] : fields.length === 6 ? ["0", ...fields] : fields;
  try {
    const monthDays = dayOfMonth(day as string);
    const weekDays = dayOfWeek(weekday as string);
    const [anyMonthDay, anyWeekDay] = [day === "*" || day === "?", weekday === "*" || weekday === "?"];
    return ok({
      seconds: numbers(second as string, { name: "second", low: 0, high: 59 }),
      minutes: numbers(minute as string, { name: "minute", low: 0, high: 59 }),
      hours: numbers(hour as string, { name: "hour", low: 0, high: 23 }),
      months: new Set(numbers(month as string, { name: "month", low: 1, high: 12, names: monthNames })),
      years:
        year === "*" ? undefined : new Set(numbers(year as string, { name: "year", low: YEAR_MIN, high: YEAR_MAX })),
      // If both day fields are restricted, a day has to match only one of them. A day field that is `*` or `?` is
      // ignored.
      matchesDay: (y, m, d) =>
        anyMonthDay && anyWeekDay
          ? true
          : anyMonthDay
            ? weekDays(y, m, d)
            : anyWeekDay
              ? monthDays(y, m, d)
              : monthDays(y, m, d) || weekDays(y, m, d),
    });
  } catch (error) {
    if (error instanceof FieldFault) return err("invalid", error.message);
    throw error;
  }
}

/** Returns the values of a field in ascending order. The field may contain lists, ranges and steps. */
function numbers(text: string, spec: FieldSpec): number[] {
  const found = new Set<number>();
  for (const part of text.split(",")) {
    const [low, high, step] = rangeOf(part, spec);
    for (let value = low; value <= high; value += step) found.add(value);
  }
  return [...found].sort((a, b) => a - b);
}

function rangeOf(part: string, spec: FieldSpec): [number, number, number] {
  const match = /^(?:(\*)|([0-9a-z]+)(?:-([0-9a-z]+))?)(?:\/(\d+))?$/i.exec(part === "?" ? "*" : part);
  if (match === null) throw fault(spec, part);
  const step = match[4] === undefined ? 1 : Number(match[4]);
  if (step < 1 || step > spec.high) throw fault(spec, part);
  if (match[1] === "*") return [spec.low, spec.high, step];
  const low = valueOf(match[2] as string, spec, part);
  const high = match[3] === undefined ? (match[4] === undefined ? low : spec.high) : valueOf(match[3], spec, part);
  if (high < low) throw fault(spec, part);
  return [low, high, step];
}

function valueOf(text: string, spec: FieldSpec, part: string): number {
  const named =
    spec.names?.findIndex((name) => text.toLowerCase() === name || text.toLowerCase().startsWith(name)) ?? -1;
  const value = /^\d+$/.test(text) ? Number(text) : named === -1 ? Number.NaN : named + spec.low;
  if (!(value >= spec.low && value <= spec.high)) throw fault(spec, part);
  return value;
}

function fault(spec: FieldSpec, part: string): FieldFault {
  return new FieldFault(`syntax error in ${spec.name} field: '${part}'`);
}

type DayTest = (year: number, month: number, day: number) => boolean;

const isWeekend = (year: number, month: number, day: number): boolean =>
  weekdayOf(daysFromCivil({ year, month, day })) % 6 === 0;

/** Returns the working day that is nearest to a day and in the same month. */
function nearestWorkday(year: number, month: number, wanted: number): number {
  const last = daysInMonth(year, month);
  const day = Math.min(wanted, last);
  const weekday = weekdayOf(daysFromCivil({ year, month, day }));
  if (weekday === 6) return day > 1 ? day - 1 : day + 2;
  if (weekday === 0) return day < last ? day + 1 : day - 2;
  return day;
}

/**
 * Parses the day-of-month field. Its entries are collected in sets, so that matching a date stays fast even if the
 * list is long.
 */
function dayOfMonth(text: string): DayTest {
  const spec: FieldSpec = { name: "day-of-month", low: 1, high: 31 };
  const days = new Set<number>();
  const workdays = new Set<number>();
  let [hasLast, hasLastWorkday] = [false, false];
  for (const part of text.toUpperCase().split(",")) {
    const workday = /^(\d{1,2})W$/.exec(part);
    if (part === "L") hasLast = true;
    else if (part === "LW" || part === "WL") hasLastWorkday = true;
    else if (workday) workdays.add(valueOf(workday[1] as string, spec, part));
    else for (const day of numbers(part, spec)) days.add(day);
  }
  return (year, month, day) =>
    days.has(day) ||
    (hasLast && day === daysInMonth(year, month)) ||
    (hasLastWorkday && day === nearestWorkday(year, month, 31) && !isWeekend(year, month, day)) ||
    [...workdays].some((wanted) => wanted <= daysInMonth(year, month) && day === nearestWorkday(year, month, wanted));
}

/** Parses the day-of-week field into sets, as `dayOfMonth` does. */
function dayOfWeek(text: string): DayTest {
  const spec: FieldSpec = { name: "day-of-week", low: 0, high: 7, names: dayNames };
  const days = new Set<number>();
  const lasts = new Set<number>();
  /** The days written with `#`, such as the second Friday. Each is encoded as ten times the weekday plus its ordinal. */
  const numbered = new Set<number>();
  for (const part of text.split(",")) {
    const special = /^([0-9a-z]+?)(?:(L)|#([1-5]))$/i.exec(part);
    if (special === null) for (const day of numbers(part, spec)) days.add(day % 7);
    else {
      const wanted = valueOf(special[1] as string, spec, part) % 7;
      if (special[3] === undefined) lasts.add(wanted);
      else numbered.add(wanted * 10 + Number(special[3]));
    }
  }
  return (year, month, day) => {
    const weekday = weekdayOf(daysFromCivil({ year, month, day }));
    return (
      days.has(weekday) ||
      numbered.has(weekday * 10 + Math.ceil(day / 7)) ||
      (lasts.has(weekday) && day > daysInMonth(year, month) - 7)
    );
  };
}

/** Finds the first time after `after` that matches the expression, or undefined if there is none up to 2099. */
export function nextCron(expression: CronExpression, after: CronTime): CronTime | undefined {
  const { years, months } = expression;
  // Months with the same length and first weekday have the same matching days. Without this memory, an expression that
  // never matches would be tried on every day up to 2099.
  const emptyKinds = new Set<number>();
  let { year, month } = after;
  for (let from: CronTime | undefined = after; year <= YEAR_MAX; from = undefined) {
    if ((years?.has(year) ?? true) && months.has(month)) {
      const kind = daysInMonth(year, month) * 7 + weekdayOf(daysFromCivil({ year, month, day: 1 }));
      const found = emptyKinds.has(kind) ? undefined : timeInMonth(expression, year, month, from);
      if (found) return found;
      if (!from) emptyKinds.add(kind);
    }
    month = (month % 12) + 1;
    if (month === 1) year += 1;
  }
  return undefined;
}

function timeInMonth(
  expression: CronExpression,
  year: number,
  month: number,
  after: CronTime | undefined,
): CronTime | undefined {
  const lastDay = daysInMonth(year, month);
  for (let day = after?.day ?? 1; day <= lastDay; day++) {
    const found =
      expression.matchesDay(year, month, day) && timeOnDay(expression, day === after?.day ? after : undefined);
    if (found) return { year, month, day, ...found };
  }
  return undefined;
}

function timeOnDay(
  { hours, minutes, seconds }: CronExpression,
  after: CronTime | undefined,
): Pick<CronTime, "hour" | "minute" | "second"> | undefined {
  const floor = after === undefined ? -1 : (after.hour * 60 + after.minute) * 60 + after.second;
  for (const hour of hours) {
    if ((hour + 1) * 3600 <= floor) continue;
    for (const minute of minutes) {
      const start = (hour * 60 + minute) * 60;
      if (start + 60 <= floor) continue;
      const second = seconds.find((item) => start + item > floor);
      if (second !== undefined) return { hour, minute, second };
    }
  }
  return undefined;
}
