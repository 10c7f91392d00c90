import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { Store } from "#core/store";
import { ManualTime } from "#test/clients";
import { sampleJob, sampleNode } from "#test/models";
import { nodeEvaluations } from "./node-evaluations.ts";

test("a node catches up on sysbatch jobs, but not on launches that have ended", () => {
  const store = new Store();
  store.putNode(sampleNode(1));
  store.putJob(sampleJob({ type: "sysbatch", id: "once", status: "dead" }));
  store.putJob(sampleJob({ type: "sysbatch", id: "cron/periodic-1", parentId: "cron", status: "dead" }));
  store.putJob(sampleJob({ type: "sysbatch", id: "cron/periodic-2", parentId: "cron", status: "running" }));
  const evaluations = nodeEvaluations(store, sampleNode(1).id, { clock: new ManualTime(), random: new Prng(1) });
  expect(evaluations.map(({ jobId }) => jobId)).toEqual(["once", "cron/periodic-2"]);
});
