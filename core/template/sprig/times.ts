import { formatDuration, parseDuration } from "#core/values";
import type { TemplateFunction } from "../evaluation/function.ts";
import { parseTime } from "../format/time-layout.ts";
import { addNanoseconds, isTime, momentOf, timeValue } from "../format/time-value.ts";
import { text } from "../functions/define.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { Int, type Struct, typeName, type Value } from "../values/value.ts";
import { sprig } from "./define.ts";

const declare = sprig("times");
const local = sprig("times", "local");
const SECOND_NS = 1_000_000_000;

/** Formats seconds as a duration. As in Sprig, the seconds must be a string; other values count as zero. */
function duration(value: Value): string {
  const seconds = typeof value === "string" ? Number(value) : 0;
  return formatDuration(Number.isSafeInteger(seconds * SECOND_NS) ? seconds * SECOND_NS : 0);
}

const units: readonly (readonly [number, string])[] = [
  [31_536_000, "y"],
  [2_592_000, "mo"],
  [86_400, "d"],
  [3600, "h"],
  [60, "m"],
  [1, "s"],
];

/** Formats a duration in its largest unit, such as `2h` or `16d`. */
function rounded(value: Value, nowMs: number): string {
  const seconds = Math.trunc(nanosecondsOf(value, nowMs) / SECOND_NS);
  for (const [size, unit] of units) if (seconds >= size) return `${Math.trunc(seconds / size)}${unit}`;
  return "0s";
}

function nanosecondsOf(value: Value, nowMs: number): number {
  if (typeof value === "string") {
    const parsed = parseDuration(value);
    return typeof parsed === "number" ? parsed : 0;
  }
  if (isTime(value)) return nowMs * 1_000_000 - momentOf(value).seconds * SECOND_NS;
  return value instanceof Int ? Number(value.value) : 0;
}

function toTime(layout: string, value: string, isStrict: boolean): Value {
  const parsed = parseTime(layout, value);
  if (typeof parsed !== "string") return timeValue(parsed);
  return isStrict
    ? refuse(parsed)
    : timeValue({ seconds: -62_135_596_800, nanoseconds: 0, offsetSeconds: 0, zone: "UTC" });
}

function modified(by: string, value: Value, isStrict: boolean): Value {
  const time = timeArgument(value, "dateModify");
  const parsed = parseDuration(by);
  if (typeof parsed === "number") return addNanoseconds(momentOf(time), BigInt(parsed));
  return isStrict ? refuse(`time: invalid duration ${JSON.stringify(by)}`) : time;
}

function timeArgument(value: Value, name: string): Struct {
  return isTime(value) ? value : refuse(`${name}: wrong argument type ${typeName(value)}`);
}

function ago(value: Value, session: Session): string {
  const { nowMs } = session.host;
  const at = isTime(value) ? momentOf(value).seconds : value instanceof Int ? Number(value.value) : nowMs / 1000;
  return formatDuration(Math.round(nowMs / 1000 - at) * SECOND_NS);
}

export const sprigTimes: readonly TemplateFunction[] = [
  declare("duration", "any", "string", "converts seconds to a duration", ([value]) => duration(value)),
  local("durationRound", "any", "string", "rounds a duration to its largest unit", ([value], session) =>
    rounded(value, session.host.nowMs),
  ),
  declare(
    "toDate",
    "string; string",
    "time.Time",
    "parses a time by a Go layout; gives the zero time if it does not match",
    ([layout, value]) => toTime(text(layout), text(value), false),
  ),
  declare("mustToDate", "string; string", "time.Time", "parses a time by a Go layout", ([layout, value]) =>
    toTime(text(layout), text(value), true),
  ),
  declare("unixEpoch", "any", "string", "the seconds since 1970", ([value]) =>
    String(momentOf(timeArgument(value, "unixEpoch")).seconds),
  ),
  declare("mustDateModify", "string; any", "time.Time", "moves a time by a duration", ([by, value]) =>
    modified(text(by), value, true),
  ),
  local("ago", "any", "string", "the time that has passed since the given time, as a duration", ([value], session) =>
    ago(value, session),
  ),
];
