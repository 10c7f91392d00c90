import { expect, test } from "vitest";
import { formatCoreList, parseCoreList } from "#core/values";

test("a list of cores is parsed and formatted with ranges", () => {
  expect(parseCoreList(" 7, 0-2,1")).toEqual([0, 1, 2, 7]);
  expect(parseCoreList("")).toEqual([]);
  expect(formatCoreList([7, 2, 0, 1])).toBe("0-2,7");
});

test.each(["a", "3-1", "1,", "-1", "0-999999999"])("%j is not a list of cores", (text) => {
  expect(parseCoreList(text)).toBeUndefined();
});
