import { expect, it } from "vitest";
import { FixedWidthReader, FixedWidthWriter } from "#core/base";

it("fields written into a buffer that has to grow come back as they were", () => {
  const writer = new FixedWidthWriter(1);
  writer.u8(7);
  writer.u32(0xdead_beef);
  writer.u64(Number.MAX_SAFE_INTEGER);
  writer.text("grüße");
  writer.blob(new Uint8Array(1000).fill(3));
  const reader = new FixedWidthReader(writer.bytes, 0);
  expect([reader.u8(), reader.u32(), reader.u64(), reader.text()]).toEqual([
    7,
    0xdead_beef,
    Number.MAX_SAFE_INTEGER,
    "grüße",
  ]);
  expect(reader.blob()).toEqual(new Uint8Array(1000).fill(3));
  expect([reader.isAtEnd, reader.u8(), reader.isBroken]).toEqual([true, 0, true]);
});

it("text that is not UTF-8 breaks the reader, but a real replacement character does not", () => {
  const malformed = new FixedWidthReader(Uint8Array.of(2, 0xff, 0xff), 0);
  expect([malformed.text(), malformed.isBroken]).toEqual(["", true]);
  const real = new FixedWidthReader(Uint8Array.of(3, 0xef, 0xbf, 0xbd), 0);
  expect([real.text(), real.isAtEnd]).toEqual(["\ufffd", true]);
});
