import { expect, test } from "vitest";
import { assert, uuidFrom } from "#core/base";
import { ManualLeader, sampleEvaluation, sampleNode, sizedJob } from "#test/models";

const registration = { submission: null, enforceIndex: false, jobModifyIndex: 0, trackedVersions: 6 };
const preserved = { preserveCounts: false, preserveResources: false };

test("an exception fails only its own evaluation, and other jobs are still scheduled", async () => {
  const region = new ManualLeader();
  const errors: string[] = [];
  region.onWorkerError = (text) => errors.push(text);
  region.onPlan = ({ failures }) => assert(failures.size === 0, "a mistake");
  region.leader.lead(true);
  await region.nodes.register(sampleNode(1));
  const ids = [sizedJob(1, { cpu: 1e9 }, { id: "bad" }), sizedJob(1, {}, { id: "good" })].map((job) => {
    const evaluation = sampleEvaluation({ id: uuidFrom(region.random), jobId: job.id });
    void region.propose({ name: "jobRegister", payload: { ...registration, ...preserved, job, evaluation } });
    return evaluation.id;
  });
  for (let second = 0; second < 50; second++) {
    await region.nodes.heartbeat(sampleNode(1).id, "s", "ready");
    await region.clock.pass(1000);
  }
  expect(ids.map((id) => region.store.evaluations.get(id)?.status)).toEqual(["failed", "complete"]);
  expect(errors[0]).toMatch(/"bad".*a mistake/);
});
