import { expect, test } from "vitest";
import { ENDED_ALLOCATIONS_REASON, ENDED_BYTES_MAX } from "#core/store";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

/** Updates a running batch job of one instance to two, while its namespace has too many ended allocations. */
function heldUpdate(datacenter: string) {
  const book = regionBook([sampleNode(1)], [sampleJob({ type: "batch", taskGroups: [sampleGroup({ count: 1 })] })]);
  book.run();
  book.store.allocations.endedBytes.add("default", ENDED_BYTES_MAX);
  const taskGroups = [sampleGroup({ count: 2, tasks: [sampleTask({ env: { version: "2" } })] })];
  const constraints = [{ lTarget: "${node.datacenter}", operand: "=", rTarget: datacenter }];
  book.register(sampleJob({ type: "batch", taskGroups, constraints }));
  const { placed, failures } = book.decide();
  return { placed: placed.flatMap(({ placements }) => placements).length, failure: failures.get("web") };
}

test("a held batch job replaces the allocations that run, but gets no others", () => {
  const failure = { quotaExhausted: [ENDED_ALLOCATIONS_REASON], nodesEvaluated: 0 };
  expect(heldUpdate(sampleNode(1).datacenter)).toMatchObject({ placed: 1, failure });
});

test("a held batch job still reports that a replacement has found no node", () => {
  const failure = { quotaExhausted: [ENDED_ALLOCATIONS_REASON], nodesFiltered: 1 };
  expect(heldUpdate("elsewhere")).toMatchObject({ placed: 0, failure });
});
