import { expect, test } from "vitest";
import { CHUNK_ROWS, Column } from "./column.ts";

/** The values on both sides of the limit of each width. */
const values = [0, 1, 255, 256, 65_535, 65_536, -1, 2 ** 31 - 1, -(2 ** 31), 2 ** 31, 0.5, 2 ** 53 - 1];

function reserved(): Column {
  const column = new Column();
  column.reserve(2 * CHUNK_ROWS);
  return column;
}

test.each(values)("%d is kept when any other value is written beside it", (first) => {
  for (const second of values) {
    const [single, ranged] = [reserved(), reserved()];
    single.set(0, first);
    single.set(1, second);
    ranged.setRange(0, Float64Array.of(first, second));
    for (const column of [single, ranged])
      expect([0, 1, 2, CHUNK_ROWS].map((slot) => column.get(slot))).toEqual([first, second, 0, 0]);
  }
});

test.each(values)("a frozen view keeps %d, whatever replaces it", (before) => {
  for (const after of values) {
    const column = reserved();
    column.set(0, before);
    column.set(1, before);
    const frozen = column.freeze();
    column.set(0, after);
    expect([frozen.get(0), column.get(0), column.get(1)]).toEqual([before, after, before]);
  }
});

test("a chunk takes only as much memory as its values need", () => {
  const column = reserved();
  const bytesWith = (value: number): number => {
    column.set(0, value);
    return (column.freeze().range(0, 1) as Uint8Array).byteLength;
  };
  expect([255, 65_535, 65_536, 2 ** 31].map(bytesWith)).toEqual([1, 2, 4, 8]);
});
