import { expect, test } from "vitest";
import { Store } from "#core/store";
import { sampleEvaluation } from "#test/models";

test("the open evaluations of a job reflect every write, and are ordered by id", () => {
  const store = new Store();
  const open = (): string[] => store.openEvaluationsOf("default", "web").map(({ id, status }) => `${id} ${status}`);
  for (const id of ["c", "b", "a"]) store.putEvaluation(sampleEvaluation({ id, jobId: "web", status: "pending" }));
  store.putEvaluation(sampleEvaluation({ id: "d", jobId: "web-2", status: "pending" }));
  expect(open()).toEqual(["a pending", "b pending", "c pending"]);
  store.putEvaluation(sampleEvaluation({ id: "a", jobId: "web", status: "complete" }));
  store.putEvaluation(sampleEvaluation({ id: "b", jobId: "web", status: "blocked" }));
  store.deleteEvaluation(sampleEvaluation({ id: "c", jobId: "web" }));
  expect(open()).toEqual(["b blocked"]);
});
