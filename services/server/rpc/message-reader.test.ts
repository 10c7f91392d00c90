import { expect, test } from "vitest";
import { framed, headOf, MessageReader, sizeOf } from "./message-reader.ts";

test("all memory is released if a piece contains a complete message followed by an invalid one", () => {
  let taken = 0;
  const memory = { take: (bytes: number) => (taken += bytes) > 0, release: (bytes: number) => void (taken -= bytes) };
  const reader = new MessageReader(memory, 1000);
  const compressedHead = Buffer.from([1, 0, 0, 0, 0]);
  expect(reader.read(Buffer.concat([framed([new Uint8Array(100)]), compressedHead])).ok).toBe(false);
  reader.close();
  expect(taken).toBe(0);
});

test("the announced size of a message is allocated at once only for a trusted caller", () => {
  let taken = 0;
  const memory = { take: (bytes: number) => (taken += bytes) > 0, release: (bytes: number) => void (taken -= bytes) };
  const reader = new MessageReader(memory, 100_000);
  const message = Buffer.alloc(50_000, "content");
  const takenForFirstPiece = (): number => {
    taken = 0;
    reader.read(Buffer.concat([headOf(message.length), message.subarray(0, 10)]));
    const first = taken;
    expect(reader.read(message.subarray(10))).toMatchObject({
      value: [expect.toSatisfy((read) => message.equals(read))],
    });
    return first;
  };
  expect(takenForFirstPiece()).toBeLessThan(5000);
  reader.expectUpTo(100_000);
  expect(takenForFirstPiece()).toBe(sizeOf(message));
});
