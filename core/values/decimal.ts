/** A number in decimal digits, as Go's `strconv` package uses it: 0.DIGITS × 10^point. */
export interface DecimalDigits {
  readonly isNegative: boolean;
  /** The significant digits without leading zeros. Zero has none. */
  readonly digits: string;
  /** The position of the decimal point, relative to the first digit. */
  readonly point: number;
}

/** Returns all decimal digits of mantissa × 2^exponent. */
export function decimalExpansion(isNegative: boolean, mantissa: bigint, exponent: number): DecimalDigits {
  if (mantissa === 0n) return { isNegative, digits: "", point: 0 };
  const digits = String(exponent >= 0 ? mantissa << BigInt(exponent) : mantissa * 5n ** BigInt(-exponent));
  return { isNegative, digits, point: digits.length + Math.min(0, exponent) };
}

/**
 * Formats a number like Go's verbs `e`, `f` and `g`. A precision of -1 prints all the given digits without rounding.
 */
export function formatDecimal(all: DecimalDigits, verb: string, precision: number): string {
  if (verb === "f" || verb === "F") return fixed(all, precision);
  return verb === "e" || verb === "E" ? exponential(all, precision, verb) : general(all, precision, verb);
}

/** Keeps `count` significant digits and rounds halves to even. */
function rounded({ isNegative, digits, point }: DecimalDigits, count: number): DecimalDigits {
  if (count < 0) return { isNegative, digits: "", point: 0 };
  if (digits.length <= count) return { isNegative, digits, point };
  const kept = digits.slice(0, count);
  const rest = digits.slice(count);
  const half = `5${"0".repeat(rest.length - 1)}`;
  const isOdd = Number(kept.at(-1) ?? "0") % 2 === 1;
  if (rest < half || (rest === half && !isOdd)) return { isNegative, digits: kept, point: kept === "" ? 0 : point };
  const raised = String(BigInt(kept === "" ? "0" : kept) + 1n);
  return { isNegative, digits: raised, point: point + (raised.length > kept.length ? 1 : 0) };
}

function fixed(all: DecimalDigits, precision: number): string {
  const { isNegative, digits, point } = precision < 0 ? all : rounded(all, all.point + precision);
  const whole = point <= 0 ? "0" : digits.slice(0, point).padEnd(point, "0");
  const fraction = point <= 0 ? "0".repeat(-point) + digits : digits.slice(point);
  const shown = precision < 0 ? fraction : fraction.slice(0, precision).padEnd(precision, "0");
  return `${isNegative ? "-" : ""}${whole}${shown === "" ? "" : `.${shown}`}`;
}

function exponential(all: DecimalDigits, precision: number, verb: string): string {
  const { isNegative, digits, point } = precision < 0 ? all : rounded(all, precision + 1);
  const first = digits.charAt(0) || "0";
  const rest = precision < 0 ? digits.slice(1) : digits.slice(1, precision + 1).padEnd(precision, "0");
  const exponent = digits === "" ? 0 : point - 1;
  const sign = exponent < 0 ? "-" : "+";
  const magnitude = String(Math.abs(exponent)).padStart(2, "0");
  return `${isNegative ? "-" : ""}${first}${rest === "" ? "" : `.${rest}`}${verb}${sign}${magnitude}`;
}

/**
 * Formats like `%g`, which uses scientific notation if the exponent is less than -4, or is at least the precision. With
 * a precision of -1, the upper threshold is 6.
 */
function general(all: DecimalDigits, precision: number, verb: string): string {
  const isShortest = precision < 0;
  const wanted = precision === 0 ? 1 : precision;
  const found = isShortest ? all : rounded(all, wanted);
  const digits = found.digits.replace(/(?<!0)0+$/, "");
  let limit = wanted;
  if (limit > digits.length && digits.length >= found.point) limit = digits.length;
  if (isShortest) limit = 6;
  const exponent = found.point - 1;
  const kept = { ...found, digits };
  if (exponent < -4 || exponent >= limit)
    return exponential(kept, Math.max(0, digits.length - 1), verb === "G" ? "E" : "e");
  return fixedDigits(kept);
}

function fixedDigits({ isNegative, digits, point }: DecimalDigits): string {
  const whole = point <= 0 ? "0" : digits.slice(0, point).padEnd(point, "0");
  const fraction = digits === "" ? "" : point <= 0 ? "0".repeat(-point) + digits : digits.slice(point);
  return `${isNegative ? "-" : ""}${whole}${fraction === "" ? "" : `.${fraction}`}`;
}
