import { type DecimalDigits, decimalExpansion, formatDecimal } from "#core/values";

function special(value: number): string | undefined {
  if (Number.isNaN(value)) return "NaN";
  return Number.isFinite(value) ? undefined : value > 0 ? "+Inf" : "-Inf";
}

function isMinus(value: number): boolean {
  return value < 0 || Object.is(value, -0);
}

/** Returns the shortest digits that read back as the same number. */
function shortestDigits(value: number): DecimalDigits {
  const [mantissa = "0", exponent = "0"] = Math.abs(value).toExponential().split("e");
  const digits = mantissa.replace(".", "").replace(/(?<!0)0+$/, "");
  return { isNegative: isMinus(value), digits, point: digits === "" ? 0 : Number(exponent) + 1 };
}

/** Returns the complete decimal expansion of a number. */
function exactDigits(value: number): DecimalDigits {
  const { mantissa, exponent } = binaryParts(value);
  return decimalExpansion(isMinus(value), mantissa, exponent);
}

/** Splits a number into integers so that |value| = mantissa × 2^exponent. */
function binaryParts(value: number): { readonly mantissa: bigint; readonly exponent: number } {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, value);
  const bits = view.getBigUint64(0);
  const biased = Number((bits >> 52n) & 0x7ffn);
  const fraction = bits & ((1n << 52n) - 1n);
  return biased === 0
    ? { mantissa: fraction, exponent: -1074 }
    : { mantissa: fraction | (1n << 52n), exponent: biased - 1075 };
}

/**
 * Formats a number with one of Go's verbs. A precision of -1 gives the shortest string that reads back as the same
 * number.
 */
export function formatFloat(value: number, verb: string, precision: number): string {
  const word = special(value);
  if (word !== undefined) return word;
  switch (verb) {
    case "b": {
      const { mantissa, exponent } = binaryParts(value);
      return `${isMinus(value) ? "-" : ""}${mantissa}p${exponent < 0 ? "-" : "+"}${Math.abs(exponent)}`;
    }
    case "x":
    case "X":
      return hexadecimal(value, precision, verb);
    default:
      return formatDecimal(precision < 0 ? shortestDigits(value) : exactDigits(value), verb, precision);
  }
}

/** Formats like `%x`, for example `0x1.8p+01` for 3. */
function hexadecimal(value: number, precision: number, verb: string): string {
  let { mantissa, exponent } = binaryParts(value);
  const sign = isMinus(value) ? "-" : "";
  if (mantissa !== 0n) {
    while (mantissa >> 52n === 0n) {
      mantissa <<= 1n;
      exponent -= 1;
    }
    exponent += 52;
  } else exponent = 0;
  if (precision >= 0 && precision < 13) {
    const drop = BigInt(4 * (13 - precision));
    const [half, rest] = [1n << (drop - 1n), mantissa & ((1n << drop) - 1n)];
    mantissa >>= drop;
    if (rest > half || (rest === half && mantissa % 2n === 1n)) mantissa += 1n;
    mantissa <<= drop;
    if (mantissa >> 53n !== 0n) {
      mantissa >>= 1n;
      exponent += 1;
    }
  }
  const all = (mantissa & ((1n << 52n) - 1n)).toString(16).padStart(13, "0");
  const fraction = precision < 0 ? all.replace(/(?<!0)0+$/, "") : all.slice(0, precision).padEnd(precision, "0");
  const lead = mantissa === 0n ? "0" : "1";
  const exponentText = String(Math.abs(exponent)).padStart(2, "0");
  const text = `${sign}0x${lead}${fraction === "" ? "" : `.${fraction}`}p${exponent < 0 ? "-" : "+"}${exponentText}`;
  return verb === "X" ? text.toUpperCase() : text;
}

/** Formats a number as Go's `%v` does, which is `%g` with the fewest digits. */
export function showFloat(value: number): string {
  if (Number.isInteger(value) && value < 1e6 && value > -1e6 && value !== 0) return String(value);
  return formatFloat(value, "g", -1);
}
