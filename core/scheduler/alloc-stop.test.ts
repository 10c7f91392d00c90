import { expect, test } from "vitest";
import { ReschedulePolicy } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";

test.each([
  { status: "running", reschedule: false, nodes: ["node-1"] },
  { status: "running", reschedule: true, nodes: ["node-2"] },
  { status: "failed", reschedule: false, nodes: [] },
  { status: "failed", reschedule: true, nodes: ["node-2"] },
] as const)(
  "a $status allocation that is stopped with reschedule=$reschedule is replaced on $nodes",
  ({ status, reschedule, nodes }) => {
    const job = sampleJob({ taskGroups: [sampleGroup({ reschedulePolicy: empty(ReschedulePolicy) })] });
    // The neighbour gives the first node the better score.
    const book = regionBook([sampleNode(1)], [job, sampleJob({ id: "neighbour" })]);
    for (const jobId of ["web", "neighbour"]) book.run({ jobId });
    book.addNodes(sampleNode(2));
    book.report(status, book.slots());
    const id = book.store.allocations.idAt(book.slots()[0] as number);
    const payload = { id, reschedule, noShutdownDelay: false, evaluation: sampleEvaluation() };
    book.apply({ name: "allocationReplace", payload });
    const placed = book.run().placed.flatMap(({ placements }) => placements);
    expect(placed.map(({ node }) => book.store.nodes.at(node)?.name)).toEqual(nodes);
  },
);
