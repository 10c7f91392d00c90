import { expect, test } from "vitest";
import { framed, MessageReader } from "./message-reader.ts";

test("all memory is released if a piece contains a complete message followed by an invalid one", () => {
  let taken = 0;
  const memory = { take: (bytes: number) => (taken += bytes) > 0, release: (bytes: number) => void (taken -= bytes) };
  const reader = new MessageReader(memory, 1000);
  const compressedHead = Buffer.from([1, 0, 0, 0, 0]);
  expect(reader.read(Buffer.concat([framed([new Uint8Array(100)]), compressedHead])).ok).toBe(false);
  reader.close();
  expect(taken).toBe(0);
});
