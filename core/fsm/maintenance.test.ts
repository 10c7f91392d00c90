import { expect, test } from "vitest";
import { SchedulerConfiguration } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { repairedSummary } from "./mod.ts";

test("evaluations are deleted only while their processing is paused", () => {
  const evaluation = sampleEvaluation();
  const book = regionBook([], [sampleJob()]);
  book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
  const remove = () => book.apply({ name: "evaluationsDelete", payload: { ids: [evaluation.id, "unknown"] } }).outcome;
  expect(remove()).toMatchObject({
    failure: { message: "eval broker is enabled; eval broker must be paused to delete evals" },
  });
  expect(book.store.evaluations.size).toBe(1);
  const configuration = empty(SchedulerConfiguration, { pauseEvalBroker: true });
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
  expect(remove()).toMatchObject({ ok: true });
  expect(book.store.evaluations.size).toBe(0);
  expect(book.store.openEvaluations()).toEqual([]);
  expect([...book.store.evaluations.sequence()]).toEqual([]);
});

test("a wrong job summary is repaired by counting the existing allocations", () => {
  const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ count: 3 })] })]);
  book.run();
  book.report("running", book.slots().slice(0, 1));
  const { store } = book;
  const right = store.summary("default", "web");
  expect(right?.summary?.["web"]).toMatchObject({ running: 1, starting: 2 });
  expect(repairedSummary(store, { namespace: "default", id: "web" })).toBeUndefined();
  const counts = { queued: 0, complete: 4, failed: 0, running: 7, starting: 0, lost: 0, unknown: 0 };
  if (right) store.putSummary({ ...right, summary: { web: counts } });
  book.apply({ name: "summariesRepair", payload: { jobs: [{ namespace: "default", id: "web" }] } });
  expect(store.summary("default", "web")?.summary).toEqual(right?.summary);
});
