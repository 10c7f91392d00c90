import type { TemplateFunction } from "../evaluation/function.ts";
import { intValue, text } from "../functions/define.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { Int, int, intOf, List, type Value } from "../values/value.ts";
import { sprig, textsOf, toBig, toFloat } from "./define.ts";

const declare = sprig("numbers");
const local = sprig("numbers", "local");

const int64 = (value: bigint): Int => intOf("int64", value);

function fold(args: readonly Value[], join: (left: bigint, right: bigint) => bigint): Int {
  const [first = 0n, ...rest] = args.map(toBig);
  return int64(rest.reduce(join, first));
}

/**
 * Combines the arguments as floats and rounds the result to 15 significant digits, so that 0.1 + 0.2 is 0.3. Sprig gets
 * that result by using decimal arithmetic.
 */
function foldFloat(args: readonly Value[], join: (left: number, right: number) => number): number {
  const [first = 0, ...rest] = args.map(toFloat);
  const made = rest.reduce(join, first);
  return Number.isFinite(made) ? Number(made.toPrecision(15)) : made;
}

function divide(left: bigint, right: bigint): bigint {
  return right === 0n ? refuse("runtime error: integer divide by zero") : left / right;
}

function remainder(left: bigint, right: bigint): bigint {
  return right === 0n ? refuse("runtime error: integer divide by zero") : left % right;
}

function round([value, places, ...rest]: readonly Value[]): Value {
  const on = rest.length > 0 ? toFloat(rest[0]) : 0.5;
  const power = 10 ** intValue(places);
  const scaled = toFloat(value) * power;
  const whole = Math.trunc(scaled);
  const fraction = scaled - whole;
  const away = Math.abs(fraction) >= on ? Math.sign(scaled) : 0;
  return (whole + away) / power;
}

const RANGE_MAX = 1_000_000;

/** Returns the numbers from `start` up or down to, but not including, `stop`. */
function steps(start: number, stop: number, step: number, session: Session): readonly number[] {
  const made: number[] = [];
  if (step === 0 || (step > 0 && stop < start) || (step < 0 && stop > start)) return made;
  const count = Math.ceil((stop - start) / step);
  if (count > RANGE_MAX) return refuse(`a list of ${count} numbers is too long`);
  session.step(count);
  for (let index = 0; index < count; index++) made.push(start + index * step);
  return made;
}

function ints(numbers: readonly number[]): List {
  return new List(numbers.map(int), "int");
}

function sequence(args: readonly Value[], session: Session): Value {
  const [first = 0, second = 0, third = 0] = args.map(intValue);
  const towards = (start: number, stop: number, step: number): string =>
    steps(start, stop + Math.sign(step), step, session).join(" ");
  if (args.length === 1) return towards(1, first, first < 1 ? -1 : 1);
  if (args.length === 2) return towards(first, second, second < first ? -1 : 1);
  return args.length === 3 ? towards(first, third, second) : "";
}

function atoi(value: string): number {
  return /^[-+]?\d+$/.test(value) && Number.isSafeInteger(Number(value)) ? Number(value) : 0;
}

const least = (args: readonly Value[]): Int => fold(args, (a, b) => (a < b ? a : b));
const greatest = (args: readonly Value[]): Int => fold(args, (a, b) => (a > b ? a : b));

export const sprigNumbers: readonly TemplateFunction[] = [
  declare("add", "any...", "int64", "the sum", (args) => fold([int(0), ...args], (a, b) => a + b)),
  declare("add1", "any", "int64", "the number plus 1", ([value]) => int64(toBig(value) + 1n)),
  declare("sub", "any; any", "int64", "the first number minus the second", (args) => fold(args, (a, b) => a - b)),
  declare("mul", "any; any...", "int64", "the product", (args) => fold(args, (a, b) => a * b)),
  declare("div", "any; any", "int64", "the quotient without its fraction", (args) => fold(args, divide)),
  declare("mod", "any; any", "int64", "the remainder of a division", (args) => fold(args, remainder)),
  declare("max", "any; any...", "int64", "the greatest number", greatest),
  declare("biggest", "any; any...", "int64", "the greatest number", greatest),
  declare("min", "any; any...", "int64", "the smallest number", least),
  declare("maxf", "any; any...", "float64", "the greatest number", (args) => Math.max(...args.map(toFloat))),
  declare("minf", "any; any...", "float64", "the smallest number", (args) => Math.min(...args.map(toFloat))),
  declare("addf", "any...", "float64", "the sum", (args) => foldFloat([0, ...args], (a, b) => a + b)),
  declare("add1f", "any", "float64", "the number plus 1", ([value]) => foldFloat([value, 1], (a, b) => a + b)),
  declare("subf", "any; any...", "float64", "the first number minus all others", (args) =>
    foldFloat(args, (a, b) => a - b),
  ),
  declare("mulf", "any; any...", "float64", "the product", (args) => foldFloat(args, (a, b) => a * b)),
  declare("divf", "any; any...", "float64", "the first number divided by all others", (args) =>
    foldFloat(args, (a, b) => a / b),
  ),
  declare("floor", "any", "float64", "rounds down to a whole number", ([value]) => Math.floor(toFloat(value))),
  declare("ceil", "any", "float64", "rounds up to a whole number", ([value]) => Math.ceil(toFloat(value))),
  declare("round", "any; int; float64...", "float64", "rounds to a number of decimal places", round),
  declare("int", "any", "int", "converts a value to an integer", ([value]) => intOf("int", toBig(value))),
  declare("int64", "any", "int64", "converts a value to an integer", ([value]) => int64(toBig(value))),
  declare("float64", "any", "float64", "converts a value to a floating-point number", ([value]) => toFloat(value)),
  declare("atoi", "string", "int", "parses an integer; gives 0 if there is none", ([value]) => int(atoi(text(value)))),
  declare("toDecimal", "any", "int64", "converts octal digits to a number", ([value]) => {
    const digits = textsOf(value)[0] ?? "";
    return int64(/^[0-7]+$/.test(digits) ? BigInt(`0o${digits}`) : 0n);
  }),
  declare("until", "int", "[]int", "the integers from 0 up to, but not including, the end", ([stop], session) =>
    ints(steps(0, intValue(stop), intValue(stop) < 0 ? -1 : 1, session)),
  ),
  declare(
    "untilStep",
    "int; int; int",
    "[]int",
    "the integers from a start up to, but not including, an end, by a step",
    ([start, stop, step], session) => ints(steps(intValue(start), intValue(stop), intValue(step), session)),
  ),
  declare("seq", "int...", "string", "a sequence of numbers, like the shell command seq", sequence),
  local(
    "randInt",
    "int; int",
    "int",
    "a random integer from the first number up to, but not including, the second",
    ([low, high], session) => {
      const span = intValue(high) - intValue(low);
      return span > 0 ? int(intValue(low) + session.random.below(span)) : refuse("invalid argument to Intn");
    },
  ),
];
