import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { ManualTime } from "#test/clients";
import { RelayBatches } from "./relay-batches.ts";

test("relayed messages are batched only while there are many of them", async () => {
  const clock = new ManualTime();
  const [batches, relay] = [new RelayBatches(clock), new PassThrough()];
  const send = (count: number): number => {
    for (let sent = 0; sent < count; sent++) {
      batches.beforeWrite(relay);
      relay.write("x");
    }
    return relay.readableLength;
  };
  expect(send(10)).toBe(10);
  await clock.pass(50);
  expect(send(2)).toBe(10);
  await clock.pass(50);
  expect(send(1)).toBe(13);
});
