import { type DecimalDigits, decimalExpansion } from "#core/values";

/**
 * A number that JavaScript cannot hold exactly. Its value is mantissa × 2^exponent, negated if `negative` is true.
 * Integers below 2^53, -0 and the infinities are plain numbers instead, which makes the common case fast.
 *
 * Literals have a precision of 512 bits, as HCL requires, so 9007199254740993 and 0.1 stay what the author wrote.
 * Results are rounded to the nearest number, and ties to the even one.
 */
export interface BigFloat {
  readonly negative: boolean;
  /** The mantissa is never negative. */
  readonly mantissa: bigint;
  readonly exponent: number;
  /** Limits the bits of the mantissa. It also decides how many digits are printed. */
  readonly precision: number;
}

export type HclNumber = number | BigFloat;

/** The precision, in bits, of literals and of the results that are computed from them. */
export const LITERAL_PRECISION = 512;
const FLOAT64_PRECISION = 53;
/** The maximum decimal exponent. The exact form of a larger number takes a lot of memory, and no job needs one. */
export const DECIMAL_EXPONENT_MAX = 1000;
const DIGITS_MAX = 1000;
/** A plain number holds every integer with this many digits exactly. */
const EXACT_DIGITS = 15;
/** Results beyond this binary exponent become infinite or zero. */
const BINARY_EXPONENT_MAX = 8192;

/** Returns the number of bits of a value that is not negative. */
export function bitLength(value: bigint): number {
  if (value === 0n) return 0;
  const power = Math.round(Math.log2(Number(value)));
  if (power === Infinity) return bitLengthOfHex(value.toString(16));
  // The power of two nearest to the value is either just above or just below it.
  return value >> BigInt(power) === 0n ? power : power + 1;
}

function bitLengthOfHex(hex: string): number {
  return (hex.length - 1) * 4 + (32 - Math.clz32(Number.parseInt(hex[0] as string, 16)));
}

/**
 * Rounds to `precision` bits, with ties to even. `sticky` means that non-zero bits were already dropped, in which case
 * an apparent tie is rounded up. The result is a plain number if it is a safe integer.
 */
function rounded(
  negative: boolean,
  mantissa: bigint,
  exponent: number,
  precision: number,
  sticky: boolean = false,
): HclNumber {
  if (mantissa === 0n) return negative ? -0 : 0;
  let m = mantissa;
  let e = exponent;
  const excess = bitLength(m) - precision;
  if (excess > 0) {
    const shift = BigInt(excess);
    const rest = m & ((1n << shift) - 1n);
    const half = 1n << (shift - 1n);
    m >>= shift;
    e += excess;
    const up = rest > half || (rest === half && (sticky || (m & 1n) === 1n));
    if (up) m += 1n;
  }
  return simplified({ negative, mantissa: m, exponent: e, precision });
}

function simplified(value: BigFloat): HclNumber {
  let { mantissa, exponent } = value;
  if (exponent > BINARY_EXPONENT_MAX) return value.negative ? -Infinity : Infinity;
  if (exponent < -BINARY_EXPONENT_MAX) return value.negative ? -0 : 0;
  if (exponent > 0 && exponent <= 53) {
    mantissa <<= BigInt(exponent);
    exponent = 0;
  }
  while (exponent < 0 && (mantissa & 0xffffn) === 0n && exponent <= -16) {
    mantissa >>= 16n;
    exponent += 16;
  }
  while (exponent < 0 && (mantissa & 1n) === 0n) {
    mantissa >>= 1n;
    exponent += 1;
  }
  if (exponent === 0 && mantissa <= BigInt(Number.MAX_SAFE_INTEGER)) {
    const magnitude = Number(mantissa);
    return value.negative ? -magnitude : magnitude;
  }
  return { negative: value.negative, mantissa, exponent, precision: value.precision };
}

function big(value: HclNumber): BigFloat {
  if (typeof value !== "number") return value;
  const negative = value < 0 || Object.is(value, -0);
  return { negative, mantissa: BigInt(Math.abs(value)), exponent: 0, precision: LITERAL_PRECISION };
}

/** Reads a literal such as `-12` or `1e-7`. The result is undefined if it is malformed or exceeds the limits. */
export function parseNumber(text: string, precision: number = LITERAL_PRECISION): HclNumber | undefined {
  const match = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/.exec(text);
  if (match === null) return undefined;
  const [, sign = "", whole = "", fraction = "", power = "0"] = match;
  const digits = whole + fraction;
  if (digits === "" || digits.length > DIGITS_MAX) return undefined;
  const exponent10 = Number(power) - fraction.length;
  if (Math.abs(exponent10) > DECIMAL_EXPONENT_MAX) return undefined;
  const negative = sign === "-";
  const isShort = digits.length <= EXACT_DIGITS;
  if (isShort && exponent10 === 0) return negative ? -Number(digits) : Number(digits);
  if (isShort && power === "0" && precision === LITERAL_PRECISION)
    return shortDecimal(negative, Number(digits), fraction.length);
  return fromDecimal(negative, BigInt(digits), exponent10, precision);
}

/**
 * Computes digits ÷ 10^places with far fewer `bigint` operations than `quotient` needs. The result either fits the
 * mantissa or has an infinite binary expansion, so there are no ties to break.
 */
function shortDecimal(negative: boolean, digits: number, places: number): HclNumber {
  const odd = 5 ** places;
  if (digits % odd === 0) return rounded(negative, BigInt(digits / odd), -places, LITERAL_PRECISION);
  const nearest = Math.round(Math.log2(digits / odd));
  const shift = LITERAL_PRECISION - (digits >= odd * 2 ** nearest ? nearest + 1 : nearest);
  const mantissa = ((BigInt(digits) << BigInt(shift + 1)) / BigInt(odd) + 1n) >> 1n;
  return simplified({ negative, mantissa, exponent: -shift - places, precision: LITERAL_PRECISION });
}

function fromDecimal(negative: boolean, digits: bigint, exponent10: number, precision: number): HclNumber {
  if (exponent10 >= 0) return rounded(negative, digits * powerOfTen(exponent10), 0, precision);
  return quotient(negative, digits, powerOfTen(-exponent10), 0, precision);
}

const powersOfTen: bigint[] = [];

/** Returns 10^exponent. A cache, bounded by `DECIMAL_EXPONENT_MAX`, speeds up files with many decimals. */
function powerOfTen(exponent: number): bigint {
  return (powersOfTen[exponent] ??= 10n ** BigInt(exponent));
}

function quotient(negative: boolean, top: bigint, bottom: bigint, exponent: number, precision: number): HclNumber {
  if (top === 0n) return negative ? -0 : 0;
  const shift = Math.max(0, precision + 2 + bitLength(bottom) - bitLength(top));
  const scaled = top << BigInt(shift);
  const whole = scaled / bottom;
  return rounded(negative, whole, exponent - shift, precision, whole * bottom !== scaled);
}

export function fromFloat64(value: number): HclNumber {
  if (Number.isSafeInteger(value) || !Number.isFinite(value)) return value;
  let [mantissa, exponent] = [Math.abs(value), 0];
  while (!Number.isInteger(mantissa)) {
    mantissa *= 2;
    exponent -= 1;
  }
  return rounded(value < 0, BigInt(mantissa), exponent, FLOAT64_PRECISION);
}

export function fromBigInt(value: bigint): HclNumber {
  return rounded(value < 0n, value < 0n ? -value : value, 0, LITERAL_PRECISION);
}

/** Returns the nearest 64-bit float. */
export function toFloat64(value: HclNumber): number {
  if (typeof value === "number") return value;
  const near = rounded(value.negative, value.mantissa, value.exponent, FLOAT64_PRECISION);
  if (typeof near === "number") return near;
  const high = Math.trunc(near.exponent / 2);
  const magnitude = Number(near.mantissa) * 2 ** high * 2 ** (near.exponent - high);
  return near.negative ? -magnitude : magnitude;
}

export function isInteger(value: HclNumber): boolean {
  return typeof value === "number" ? Number.isInteger(value) : value.exponent >= 0;
}

/** Cuts off the fraction. The value must not be infinite. */
export function toBigInt(value: HclNumber): bigint {
  if (typeof value === "number") return BigInt(value);
  const magnitude =
    value.exponent >= 0 ? value.mantissa << BigInt(value.exponent) : value.mantissa >> BigInt(-value.exponent);
  return value.negative ? -magnitude : magnitude;
}

export function floor(value: HclNumber): HclNumber {
  if (typeof value === "number" || isInteger(value)) return value;
  const toward = toBigInt(value);
  return fromBigInt(value.negative ? toward - 1n : toward);
}

export function ceil(value: HclNumber): HclNumber {
  return negate(floor(negate(value)));
}

export function negate(value: HclNumber): HclNumber {
  return typeof value === "number" ? -value : { ...value, negative: !value.negative };
}

export function isNegative(value: HclNumber): boolean {
  return typeof value === "number" ? value < 0 || Object.is(value, -0) : value.negative;
}

export function compareNumbers(left: HclNumber, right: HclNumber): number {
  if (typeof left === "number" && typeof right === "number") return left < right ? -1 : left > right ? 1 : 0;
  if (typeof left === "number" && !Number.isFinite(left)) return left < 0 ? -1 : 1;
  if (typeof right === "number" && !Number.isFinite(right)) return right < 0 ? 1 : -1;
  const [a, b] = aligned(big(left), big(right));
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Scales two numbers to a common exponent. Returns their signed mantissas and that exponent. */
function aligned(left: BigFloat, right: BigFloat): [bigint, bigint, number] {
  const exponent = Math.min(left.exponent, right.exponent);
  const a = left.mantissa << BigInt(left.exponent - exponent);
  const b = right.mantissa << BigInt(right.exponent - exponent);
  return [left.negative ? -a : a, right.negative ? -b : b, exponent];
}

export function add(left: HclNumber, right: HclNumber): HclNumber {
  if (typeof left === "number" && typeof right === "number") {
    const sum = left + right;
    if (Number.isSafeInteger(sum) || !Number.isFinite(sum)) return sum;
  }
  const [x, y] = [big(left), big(right)];
  const [a, b, exponent] = aligned(x, y);
  const sum = a + b;
  return rounded(sum < 0n, sum < 0n ? -sum : sum, exponent, Math.max(x.precision, y.precision));
}

export function subtract(left: HclNumber, right: HclNumber): HclNumber {
  return add(left, negate(right));
}

export function multiply(left: HclNumber, right: HclNumber): HclNumber {
  if (typeof left === "number" && typeof right === "number") {
    const product = left * right;
    if (Number.isSafeInteger(product) || !Number.isFinite(product)) return product;
  }
  const [x, y] = [big(left), big(right)];
  return rounded(x.negative !== y.negative, x.mantissa * y.mantissa, x.exponent + y.exponent, LITERAL_PRECISION);
}

/** Divides two numbers. A division by zero gives an infinity, except for 0 ÷ 0, which gives undefined. */
export function divide(left: HclNumber, right: HclNumber): HclNumber | undefined {
  if (compareNumbers(right, 0) === 0) {
    if (compareNumbers(left, 0) === 0) return undefined;
    return isNegative(left) === isNegative(right) ? Infinity : -Infinity;
  }
  if (typeof left === "number" && typeof right === "number") {
    const ratio = left / right;
    if (Number.isSafeInteger(ratio) && ratio * right === left) return ratio;
    if (!Number.isFinite(left) || !Number.isFinite(right)) return Number.isNaN(ratio) ? undefined : ratio;
  }
  if (left === Infinity || left === -Infinity) return isNegative(left) === isNegative(right) ? Infinity : -Infinity;
  if (right === Infinity || right === -Infinity) return 0;
  const [x, y] = [big(left), big(right)];
  const precision = Math.max(x.precision, y.precision);
  return quotient(x.negative !== y.negative, x.mantissa, y.mantissa, x.exponent - y.exponent, precision);
}

/** Returns the remainder with the sign of the dividend. A division by zero gives undefined. */
export function modulo(left: HclNumber, right: HclNumber): HclNumber | undefined {
  if (compareNumbers(right, 0) === 0) return undefined;
  if (typeof left === "number" && typeof right === "number" && Number.isFinite(left) && Number.isFinite(right))
    return left % right;
  const ratio = divide(left, right);
  if (ratio === undefined || ratio === Infinity || ratio === -Infinity) return undefined;
  return subtract(left, multiply(fromBigInt(toBigInt(ratio)), right));
}

/** Formats a number without an exponent, with the fewest digits that still identify it. */
export function formatNumber(value: HclNumber): string {
  if (typeof value === "number") {
    if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
    return Object.is(value, -0) ? "-0" : String(value);
  }
  const [digits, point] = shortestDigits(value);
  return (value.negative ? "-" : "") + placePoint(digits, point);
}

/** Returns the digits of a finite number: either all of them, or the fewest that identify it. */
export function digitsOf(value: HclNumber, form: "exact" | "shortest"): DecimalDigits {
  const { negative, mantissa, exponent } = big(value);
  if (form === "exact" || typeof value === "number") return decimalExpansion(negative, mantissa, exponent);
  const [digits, point] = shortestDigits(value);
  return { isNegative: negative, digits, point };
}

function placePoint(digits: string, point: number): string {
  if (point <= 0) return `0.${"0".repeat(-point)}${digits}`;
  if (point >= digits.length) return digits + "0".repeat(point - digits.length);
  return `${digits.slice(0, point)}.${digits.slice(point)}`;
}

/** Returns digits d1…dn and a position p, so that the value is 0.d1…dn × 10^p. */
function shortestDigits(value: BigFloat): [string, number] {
  const shift = value.precision + 1 - bitLength(value.mantissa);
  const [middle, exponent] =
    shift >= 0 ? [value.mantissa << BigInt(shift), value.exponent - shift] : [value.mantissa << 1n, value.exponent - 1];
  const inclusive = (middle & 2n) === 0n;
  const { bounds, fractionLength } = decimalBounds(middle, exponent);
  const width = Math.max(...bounds.map((text) => text.length)) + 1;
  const [low, mid, high] = bounds.map((text) => text.padStart(width, "0")) as [string, string, string];
  const digits = shortestBetween(low, mid, high, inclusive);
  const point = width - fractionLength - leadingZeros(digits);
  return [digits.replace(/^0+/, "").replace(/(?<!0)0+$/, ""), point];
}

/**
 * Returns the decimal digits of m × 2^exponent, where m is `middle` - 1, `middle` and `middle` + 1. A tiny number has
 * thousands of digits, so only enough are kept to tell the three apart. An extra final digit is 0 if the omitted digits
 * were all zero, and 1 otherwise.
 */
function decimalBounds(middle: bigint, exponent: number): { bounds: string[]; fractionLength: number } {
  const exactLength = Math.max(0, -exponent);
  const keptLength = Math.min(exactLength, Math.ceil(exactLength * Math.log10(2)) + 4);
  const unit = exponent >= 0 ? 1n << BigInt(exponent) : 5n ** BigInt(keptLength);
  const omittedBits = exactLength - keptLength;
  const bounds = [middle - 1n, middle, middle + 1n].map((mantissa) => {
    const scaled = mantissa * unit;
    return `${scaled >> BigInt(omittedBits)}${BigInt.asUintN(omittedBits, scaled) === 0n ? 0 : 1}`;
  });
  return { bounds, fractionLength: keptLength + 1 };
}

function leadingZeros(digits: string): number {
  return digits.length - digits.replace(/^0+/, "").length;
}

/** Rounds `mid` to the fewest significant digits that keep it between `low` and `high`, which have the same length. */
function shortestBetween(low: string, mid: string, high: string, inclusive: boolean): string {
  const first = leadingZeros(mid);
  // Every number between the bounds begins with the digits that the bounds share.
  let common = 0;
  while (common < low.length && low[common] === high[common]) common += 1;
  for (let keep = Math.max(1, first + 1, common); keep < mid.length; keep++) {
    const prefix = mid.slice(0, keep);
    const down = prefix.padEnd(mid.length, "0");
    const up = (BigInt(prefix) + 1n).toString().padStart(keep, "0").padEnd(mid.length, "0");
    const downFits = inclusive ? down >= low : down > low;
    const upFits = up.length === mid.length && (inclusive ? up <= high : up < high);
    if (downFits && upFits) return (mid[keep] as string) >= "5" ? up : down;
    if (downFits) return down;
    if (upFits) return up;
  }
  return mid;
}
