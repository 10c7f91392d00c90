/** These tests count reads instead of measuring time, so that they also pass on a busy machine. */
import { expect, test, vi } from "vitest";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

function readsForOneReport(count: number): number {
  const nodes = Array.from({ length: count }, (_, at) => sampleNode(at + 1));
  const book = regionBook(nodes, [sampleJob({ taskGroups: [sampleGroup({ count })] })]);
  book.run();
  const slots = book.slots();
  expect(slots).toHaveLength(count);
  const { columns } = book.store.allocations;
  const spies = [columns.client, columns.desired, columns.details].map((column) => vi.spyOn(column, "get"));
  book.report("running", slots.slice(0, 1));
  return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
}

test("a report reads no more allocations in a large job than in a small one", () => {
  const small = readsForOneReport(2);
  expect(small).toBeGreaterThan(0);
  expect(readsForOneReport(50)).toBe(small);
});
