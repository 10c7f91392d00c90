import { expect, test } from "vitest";
import { findGarbage } from "#core/pipeline";
import { type RegionBook, regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";

function evaluate(book: RegionBook): void {
  const evaluation = sampleEvaluation({ status: "complete" });
  book.run(evaluation);
  book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
}

/** Creates a region whose only allocation was told to stop, and still runs. */
function stopping(how: "scaled down" | "stopped"): RegionBook {
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ count: 1 })] })]);
  evaluate(book);
  book.report("running", book.slots());
  book.register(sampleJob({ stop: how === "stopped", taskGroups: [sampleGroup({ count: 0 })] }));
  evaluate(book);
  return book;
}

function collectable({ store }: RegionBook): number {
  const rules = { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
  const search = findGarbage(store, rules, Infinity);
  for (let step = search.next(); ; step = search.next()) if (step.done) return step.value.allocationIds.length;
}

test.each(["scaled down", "stopped"] as const)("an allocation of a job that was %s is kept until it ends", (how) => {
  const book = stopping(how);
  expect(collectable(book)).toBe(0);
  book.report("complete", book.slots());
  expect(collectable(book)).toBe(1);
});

test("a stopped allocation is not kept for a node that is down", () => {
  const book = stopping("stopped");
  book.addNodes(sampleNode(1, { status: "down" }));
  expect(collectable(book)).toBe(1);
});
