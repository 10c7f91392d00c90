import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import type { Command } from "#core/fsm";
import type { Evaluation } from "#core/model";
import { type RegionBook, regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { collectGarbage } from "./collect-garbage.ts";

const HOUR_MS = 3_600_000;
const rules = {
  evaluationAgeMs: HOUR_MS,
  batchEvaluationAgeMs: HOUR_MS,
  jobAgeMs: HOUR_MS,
  nodeAgeMs: HOUR_MS,
  deploymentAgeMs: HOUR_MS,
};
const types = ["batch", "sysbatch"];

function evaluate(book: RegionBook, known: Partial<Evaluation>): void {
  const evaluation = sampleEvaluation({ status: "complete", ...known });
  book.run(evaluation);
  book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
}

function finished(type: string): RegionBook {
  const book = regionBook([sampleNode(1)], [sampleJob({ type })]);
  evaluate(book, { type });
  book.report("complete", book.slots());
  return book;
}

function tag({ store }: RegionBook): void {
  const versionTag = { name: "kept", description: "", taggedTimeMs: 0 };
  store.putJob({ ...store.job("default", "web")!, versionTag });
}

const laterMs = (book: RegionBook): number => book.nowMs() + 2 * HOUR_MS;

/** Collects garbage two hours later. `mayWrite` is called before each log entry, and returns false to make it fail. */
function collect(book: RegionBook, mayWrite = (): boolean => true): Promise<Result<unknown>> {
  const propose = (command: Command): Promise<Result<unknown>> => {
    if (!mayWrite()) return Promise.resolve(err("no_leader", "No cluster leader"));
    book.apply(command);
    return Promise.resolve(ok(undefined));
  };
  const clock = { nowMs: () => laterMs(book), monotonicMs: () => 0 };
  return collectGarbage({ store: () => book.store, propose, clock, nextTurn: async () => undefined }, rules);
}

test.each(types)("a %s job that is kept because of a version tag also keeps its finished allocations", async (type) => {
  const book = finished(type);
  tag(book);
  await collect(book);
  expect([book.slots().length, book.decide({ type }).placed]).toEqual([1, []]);
});

test.each(types)("a %s job does not run again if the leader dies while it collects the job", async (type) => {
  const book = finished(type);
  let entries = 0;
  await collect(book, () => ++entries === 1);
  expect(book.decide({ type }).placed).toEqual([]);
  await collect(book);
  expect([book.store.jobs.size, book.store.evaluations.size, book.slots()]).toEqual([0, 0, []]);
});

test("a batch job that is scaled while it is collected keeps its finished allocations", async () => {
  const book = finished("batch");
  const job = sampleJob({ type: "batch" });
  await collect(book, () => {
    book.register({ ...job, taskGroups: job.taskGroups!.map((group) => ({ ...group, count: 2 })) });
    return true;
  });
  expect([book.slots().length, book.store.evaluations.size]).toEqual([1, 1]);
});

test("a finished sysbatch job is collected despite a recent node-update evaluation that placed nothing", async () => {
  const book = finished("sysbatch");
  const evaluation = sampleEvaluation({ id: sampleNode(9).id, type: "sysbatch", triggeredBy: "node-update" });
  book.store.putEvaluation({ ...evaluation, status: "complete", modifyTimeMs: laterMs(book) });
  await collect(book);
  expect([book.store.jobs.size, book.store.evaluations.size, book.slots()]).toEqual([0, 0, []]);
});

test("a node that is down is collected, and does not repeat its sysbatch work when it returns", async () => {
  const book = finished("sysbatch");
  tag(book);
  book.store.putNode(sampleNode(1, { status: "down", statusUpdatedAt: 1 }));
  await collect(book);
  expect([book.store.nodes.size, book.slots().length]).toEqual([0, 1]);
  await collect(book);
  book.addNodes(sampleNode(2), sampleNode(1));
  const placedOn = book.decide({ type: "sysbatch" }).placed.flatMap(({ placements }) => placements);
  expect(placedOn.map(({ node }) => book.store.nodes.idAt(node))).toEqual([sampleNode(2).id]);
});

test("a sysbatch job remembers its work on removed nodes for the latest thousand evaluations", async () => {
  const book = finished("sysbatch");
  const [oldestId] = book.slots().map((slot) => book.store.allocations.idAt(slot));
  tag(book);
  for (let number = 2; number <= 1_001; number++) {
    book.store.deleteNode(sampleNode(number - 1).id);
    book.addNodes(sampleNode(number));
    evaluate(book, { type: "sysbatch", id: sampleNode(number).id });
    book.report(
      "complete",
      book.slots().filter((slot) => book.store.allocations.isLiveAt(slot)),
    );
  }
  book.store.deleteNode(sampleNode(1_001).id);
  await collect(book);
  expect([book.slots().length, book.store.allocations.slotOf(oldestId!)]).toEqual([1_000, undefined]);
});

test.each([
  [23, 1],
  [25, 0],
])("after its node has been down for %i hours, %i sysbatch jobs wait for its result", async (hours, count) => {
  const book = regionBook([sampleNode(1)], [sampleJob({ type: "sysbatch" })]);
  evaluate(book, { type: "sysbatch" });
  book.report("running", book.slots());
  book.store.putNode(sampleNode(1, { status: "down", statusUpdatedAt: (laterMs(book) - hours * HOUR_MS) / 1000 }));
  evaluate(book, { type: "sysbatch", id: sampleNode(9).id });
  expect(book.store.job("default", "web")?.status).toBe("dead");
  await collect(book);
  expect([book.store.jobs.size, book.store.nodes.size, book.slots().length]).toEqual([count, count, count]);
});

test("a service that was scaled to zero is kept, although its allocations are collected", async () => {
  const book = regionBook([sampleNode(1)], [sampleJob()]);
  evaluate(book, {});
  book.register(sampleJob({ taskGroups: [sampleGroup({ count: 0 })] }));
  evaluate(book, { id: sampleNode(9).id });
  book.report("complete", book.slots());
  await collect(book);
  expect([book.store.job("default", "web")?.status, book.slots()]).toEqual(["dead", []]);
});

test("a service whose allocations have failed for good is kept", async () => {
  const book = regionBook([sampleNode(1)], [sampleJob()]);
  evaluate(book, {});
  book.report("failed", book.slots());
  await collect(book);
  expect(book.store.job("default", "web")?.status).toBe("dead");
});

test("a dead service is collected once its namespace has been deleted", async () => {
  const book = regionBook([sampleNode(1)], []);
  book.store.putJob(sampleJob({ namespace: "deleted", status: "dead" }));
  await collect(book);
  expect(book.store.jobs.size).toBe(0);
});
