import { expect, test } from "vitest";
import type { Logger } from "#core/base";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { LeaderPart } from "./leader-part.ts";

const logger: Logger = { log: () => undefined, child: () => logger };
const registration = {
  submission: null,
  enforceIndex: false,
  jobModifyIndex: 0,
  preserveCounts: false,
  preserveResources: false,
  trackedVersions: 6,
};

test("a plan that was begun in one term is not written in the next", async () => {
  const log = new ManualLeader();
  const { clock, random } = log;
  await log.nodes.register(sampleNode(1));
  await log.nodes.heartbeat(sampleNode(1).id, "s", "ready");
  const job = sampleJob({ taskGroups: [sampleGroup({ count: 1 })] });
  await log.propose({ name: "jobRegister", payload: { ...registration, job, evaluation: sampleEvaluation() } });
  const afterInput = (run: () => void): void => void clock.after(10, run);
  const part = new LeaderPart({}, log, { clock, timers: clock, random, logger, afterInput });
  log.plans = "held";
  part.lead(true);
  await clock.pass(15);
  part.lead(false);
  part.lead(true);
  await clock.pass(100);
  expect(log.commands.filter(({ name }) => name === "planResult")).toHaveLength(1);
});

test.each([
  { count: 0, types: ["service"] },
  { count: 2, types: ["batch", "_core"] },
])("with the schedulers %j, a service waits until they are set otherwise", async (settings) => {
  const log = new ManualLeader();
  const { clock, random } = log;
  const job = sampleJob({ taskGroups: [sampleGroup({ count: 1 })] });
  await log.propose({ name: "jobRegister", payload: { ...registration, job, evaluation: sampleEvaluation() } });
  const afterInput = (run: () => void): void => void clock.after(1, run);
  const part = new LeaderPart({}, log, { clock, timers: clock, random, logger, afterInput });
  const status = () => log.store.evaluations.get(sampleEvaluation().id)?.status;
  part.schedulers.configure(settings);
  part.lead(true);
  await clock.pass(100);
  expect(status()).toBe("pending");
  part.schedulers.configure({ count: 1, types: ["service"] });
  await clock.pass(100);
  expect(status()).toBe("complete");
  part.lead(false);
  expect(part.schedulers.statuses()).toMatchObject([{ activity: "paused" }]);
});
