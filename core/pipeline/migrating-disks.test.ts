import { expect, test } from "vitest";
import type { Job } from "#core/model";
import { findGarbage } from "#core/pipeline";
import { type RegionBook, regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";

function cache(count = 1, migrate = true): Job {
  return sampleJob({ taskGroups: [sampleGroup({ count, ephemeralDisk: { sticky: true, migrate, sizeMb: 1 } })] });
}

function evaluate(book: RegionBook): void {
  const { id } = sampleNode(book.entries.length);
  const evaluation = sampleEvaluation({ id, triggeredBy: "node-update", status: "complete" });
  book.run(evaluation);
  book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
}

/** Creates a region whose only allocation has had to leave its node, and has found no other. */
function displaced(migrate = true): RegionBook {
  const book = regionBook([sampleNode(1)], [cache(1, migrate)]);
  evaluate(book);
  const [nodeId, id] = [sampleNode(1).id, book.store.allocations.idAt(book.slots()[0] as number)];
  book.apply({
    name: "nodeEligibility",
    payload: { nodeId, eligibility: "ineligible", evaluations: [], evaluatedIndex: 0 },
  });
  const payload = { id, noShutdownDelay: false, reschedule: false, evaluation: sampleEvaluation() };
  book.apply({ name: "allocationReplace", payload });
  evaluate(book);
  book.report("complete", book.slots());
  return book;
}

function collectable({ store }: RegionBook, evaluationAgeMs: number): number {
  const rules = { evaluationAgeMs, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
  const search = findGarbage(store, rules, Date.now());
  for (let step = search.next(); ; step = search.next()) if (step.done) return step.value.allocationIds.length;
}

test("a disk is kept until its replacement runs, however many evaluations follow", () => {
  const book = displaced();
  book.addNodes(sampleNode(2));
  for (let left = 15; left > 0; left--) evaluate(book);
  expect(collectable(book, Infinity)).toBe(0);
  const live = book.slots().filter((slot) => book.store.allocations.isLiveAt(slot));
  book.report("running", live);
  expect(collectable(book, Infinity)).toBe(1);
});

test.each([true, false])("a disk with migrate = %s is kept only while its replacement waits for room", (migrate) => {
  const book = displaced(migrate);
  expect(collectable(book, 0)).toBe(0);
  book.register(cache(0, migrate));
  expect(collectable(book, 0)).toBe(1);
});
