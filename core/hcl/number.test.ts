import fc from "fast-check";
import { expect, test } from "vitest";
import {
  add,
  bitLength,
  compareNumbers,
  divide,
  formatNumber,
  fromFloat64,
  type HclNumber,
  modulo,
  multiply,
  parseNumber,
  toFloat64,
} from "./number.ts";

function read(text: string): HclNumber {
  const number = parseNumber(text);
  if (number === undefined) throw new Error(text);
  return number;
}

test("a number is printed as it was written, but without an exponent", () => {
  for (const text of [
    "0",
    "-0",
    "7",
    "-12.5",
    "9007199254740993",
    "0.1",
    "123456789012345678901234567890",
    "0.0000001",
  ])
    expect(formatNumber(read(text))).toBe(text);
  expect(formatNumber(read("1e40"))).toBe(`1${"0".repeat(40)}`);
  expect(formatNumber(read("25e-2"))).toBe("0.25");
  expect(formatNumber(read("007"))).toBe("7");
  expect(formatNumber(read("1e-999"))).toBe(`0.${"0".repeat(998)}1`);
});

test("bitLength is exact for numbers next to a power of two", () => {
  for (const bits of [1, 52, 53, 54, 64, 512, 1023, 1024, 1025, 4000]) {
    const power = 1n << BigInt(bits);
    expect([power - 1n, power, power + 1n].map(bitLength)).toEqual([bits, bits + 1, bits + 1]);
  }
  expect(bitLength(0n)).toBe(0);
  expect(bitLength(1n)).toBe(1);
});

test("arithmetic has a precision of 512 bits", () => {
  expect(formatNumber(add(read("0.1"), read("0.2")))).toBe("0.3");
  expect(formatNumber(divide(1, 3) ?? 0)).toBe(`0.${"3".repeat(154)}5`);
  expect(formatNumber(multiply(9_007_199_254_740_991, 9_007_199_254_740_991))).toBe("81129638414606663681390495662081");
  expect(formatNumber(modulo(read("5.5"), 2) ?? 0)).toBe("1.5");
  expect(formatNumber(modulo(-7, 3) ?? 0)).toBe("-1");
  expect(divide(0, 0)).toBeUndefined();
  expect(divide(1, 0)).toBe(Infinity);
});

test("floats survive the conversion in both directions", () => {
  for (const value of [0.1, 2.9999999999999996, 1e-7, 1.7976931348623157e308, 5e-324, -123.456]) {
    expect(toFloat64(fromFloat64(value))).toBe(value);
    expect(toFloat64(read(value.toString()))).toBe(value);
  }
  expect(formatNumber(fromFloat64(0.1))).toBe("0.1");
});

test("numbers are ordered by their value", () => {
  const ordered = ["-1e30", "-2", "-0.5", "0", "0.1", "1", "1.5", "9007199254740992", "9007199254740993", "1e30"].map(
    read,
  );
  for (let at = 1; at < ordered.length; at++) expect(compareNumbers(ordered[at - 1]!, ordered[at]!)).toBeLessThan(0);
});

test("numbers beyond the limits are refused, and products beyond them become infinite", () => {
  for (const text of ["1e1001", "1e999999999", "x", "", ".", "1e", "9".repeat(2000)])
    expect(parseNumber(text), text).toBeUndefined();
  let product = read("1e999");
  for (let count = 0; count < 10; count++) product = multiply(product, product);
  expect(product).toBe(Infinity);
});

test("a short decimal has the same bits as the same number with trailing zeros", () => {
  const decimals = fc.stringMatching(/^-?\d{1,7}\.\d{1,8}$/);
  const edges = ["0.0", "-0.0", "2.50", "4.0", "0.99999999999999", "1.00000000000001", ".000000000000001"];
  const isSame = (text: string): void => {
    expect(read(text)).toEqual(read(text + "0".repeat(20)));
  };
  fc.assert(fc.property(decimals, isSame), { numRuns: 1000, examples: edges.map((text) => [text]) });
});
