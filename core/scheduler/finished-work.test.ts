import { expect, test } from "vitest";
import type { Job } from "#core/model";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

function batch(count: number, known: Partial<Job> = {}): Job {
  return sampleJob({ type: "batch", taskGroups: [sampleGroup({ count })], ...known });
}

/** Registers a job and lets its allocations finish. Returns the name indexes of those that were placed. */
function runToEnd(book: RegionBook, job: Job): number[] {
  book.register(job);
  const { placed, stopped } = book.run({ type: "batch" });
  expect(stopped).toEqual([]);
  book.report("complete", book.slots());
  expect(book.decide({ type: "batch" }).placed).toEqual([]);
  return placed.flatMap(({ placements }) => placements.map(({ nameIndex }) => nameIndex));
}

function finished(): RegionBook {
  const book = regionBook([sampleNode(1)]);
  runToEnd(book, batch(2));
  return book;
}

function stop(book: RegionBook, purge: boolean): void {
  const payload = { namespace: "default", jobId: "web", evaluation: null, noShutdownDelay: false, trackedVersions: 6 };
  book.apply({ name: "jobDeregister", payload: { ...payload, purge } });
}

test.each([
  ["purged", true],
  ["stopped", false],
])("a finished batch job runs again if it is %s and registered again", (_, purge) => {
  const book = finished();
  stop(book, purge);
  expect(runToEnd(book, batch(2))).toEqual([0, 1]);
});

test("a finished batch job runs again after each change, even one that goes back to an earlier version", () => {
  const book = finished();
  expect(runToEnd(book, batch(2))).toEqual([]);
  expect(runToEnd(book, batch(2, { meta: { day: "2" } }))).toEqual([0, 1]);
  expect(runToEnd(book, batch(2))).toEqual([0, 1]);
});

test("changing the count does not run finished instances again", () => {
  const book = finished();
  expect([3, 1, 4].map((count) => runToEnd(book, batch(count)))).toEqual([[2], [], [3]]);
});

test("instances that finished before a stop stay ignored after the stopped version is deleted", () => {
  const book = finished();
  stop(book, false);
  runToEnd(book, batch(2));
  for (let count = 3; count < 11; count++) expect(runToEnd(book, batch(count))).toEqual([count - 1]);
});
