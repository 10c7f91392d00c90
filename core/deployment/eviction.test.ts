import { describe, expect, test } from "vitest";
import { type Job, newEvaluation, Resources, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";

/** Creates a service job with two instances, each of which needs most of a node. */
function web(text: string, update: Partial<UpdateStrategy> = {}): Job {
  const strategy = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 600e9, ...update });
  const resources = empty(Resources, { cpu: 10, memoryMb: 5000 });
  const tasks = [sampleTask({ resources, config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count: 2, tasks, update: strategy })] });
}

/** Runs a system job of higher priority that fills all nodes, and purges it after `seconds`. */
function interrupt(world: RolloutWorld, seconds: number): void {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 10, memoryMb: 8000 }) })];
  const job = sampleJob({ id: "urgent", type: "system", priority: 90, taskGroups: [sampleGroup({ count: 1, tasks })] });
  world.register(job);
  world.pass(seconds);
  const evaluation = newEvaluation(job, "job-deregister", { id: "eeeeeeee-0000-4000-8000-000000000001", nowMs: 0 });
  const known = { namespace: "default", jobId: "urgent", purge: true, noShutdownDelay: false, trackedVersions: 6 };
  world.apply({ name: "jobDeregister", payload: { ...known, evaluation } });
}

describe("instances that a more important job evicts", () => {
  test("come back when that job is stopped, and the rollout continues", () => {
    const world = new RolloutWorld(3);
    world.register(web("one"));
    world.pass(15);
    world.register(web("two"));
    world.pass(5).takeTranscript();
    interrupt(world, 10);
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         20 s  0/3 v0; nothing, v1 Deployment is running
         30 s  3/3 v0; nothing, v1 Deployment is running
         31 s  nothing, v1 Deployment is running
         35 s  0/1 v1 + 0/1 v0, v1 Deployment is running
         45 s  1/2 v1, v1 Deployment is running
         55 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("come back as the old version plus a canary, if the new version still awaits promotion", () => {
    const world = new RolloutWorld(3);
    world.register(web("one", { canary: 1 }));
    world.pass(15);
    world.register(web("two", { canary: 1 }));
    world.pass(15).takeTranscript();
    interrupt(world, 10);
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         30 s  0/3 v0; nothing, v1 Deployment is running but requires manual promotion
         40 s  3/3 v0; nothing, v1 Deployment is running but requires manual promotion
         41 s  nothing, v1 Deployment is running but requires manual promotion
         45 s  0/1 v1 + 0/2 v0, v1 Deployment is running but requires manual promotion
         55 s  1/1 v1 + 2/2 v0, v1 Deployment is running but requires manual promotion
      "
    `);
  });
});
