import { expect, test } from "vitest";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import type { Store } from "./store.ts";

test("a purged job counts until its allocations are collected", () => {
  const book = regionBook([sampleNode(1)], [sampleJob({ meta: { text: "x".repeat(100_000) } })]);
  const hasRoom = ({ jobSizes }: Store): boolean[] =>
    [150_000, 250_000].map((max) => jobSizes.hasRoom("default", "job", max));
  book.run();
  const slots = book.slots();
  expect(hasRoom(book.store)).toEqual([false, true]);
  const payload = { namespace: "default", jobId: "web", evaluation: null, noShutdownDelay: false, trackedVersions: 6 };
  book.apply({ name: "jobDeregister", payload: { ...payload, purge: true } });
  expect(hasRoom(book.store)).toEqual([false, true]);
  for (const slot of slots) book.store.deleteAllocation(slot);
  expect(hasRoom(book.store)).toEqual([true, true]);
});
