import { expect, test } from "vitest";
import { headerBlock, PathReader } from "./header-blocks.ts";

const hex = (text: string): Buffer => Buffer.from(text, "hex");

test("the paths in the examples of RFC 7541, appendix C.4, are found", () => {
  const reader = new PathReader();
  const blocks = [
    "828684418cf1e3c2e5f23a6ba0ab90f4ff",
    "828684be5886a8eb10649cbf",
    "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
  ];
  expect(blocks.map((block) => reader.read(hex(block)))).toEqual(["/", "/", "/index.html"]);
});

test("a later request may refer to a path in the dynamic table", () => {
  const reader = new PathReader();
  expect(reader.read(hex("448cf1e3c2e5f23a6ba0ab90f4ff5886a8eb10649cbf"))).toBe("www.example.com");
  expect(["be", "bf"].map((block) => reader.read(hex(block)))).toEqual(["", "www.example.com"]);
});

test.each([126, 127, 255, 9000])("a text of %i characters is written and read", (length) => {
  expect(new PathReader().read(headerBlock({ other: "x", ":path": "p".repeat(length) }))).toBe("p".repeat(length));
});

test.each(["80", "be", "0405aa", "04", "ffffffffffffff"])("the malformed block %s is refused", (block) => {
  expect(() => new PathReader().read(hex(block))).toThrow(RangeError);
});
