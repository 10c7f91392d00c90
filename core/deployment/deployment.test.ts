import { describe, expect, test } from "vitest";
import { type Job, ReschedulePolicy, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";

/**
 * Creates a service job with this number of instances. `text` is an argument of its task, so changing it replaces the
 * instances.
 */
function web(text: string, count: number, update: Partial<UpdateStrategy> = {}): Job {
  const strategy = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, ...update });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update: strategy })] });
}

/** Creates a region in which the first version of the job runs and is stable. */
function running(count: number, update: Partial<UpdateStrategy> = {}): RolloutWorld {
  const world = new RolloutWorld(3);
  world.register(web("one", count, update));
  world.pass(11).takeTranscript();
  return world;
}

const promote = (world: RolloutWorld) =>
  world.apply({
    name: "deploymentPromotion",
    payload: {
      deploymentId: world.store.latestDeployment("default", "web")?.id ?? "",
      all: true,
      groups: null,
      evaluation: null,
    },
  }).outcome;

describe("a rolling update", () => {
  test("begins with a deployment of the first version, and then replaces one instance after the other", () => {
    const world = new RolloutWorld(3);
    world.register(web("one", 3));
    world.pass(15);
    world.register(web("two", 3));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
          0 s  0/3 v0, v0 Deployment is running
         10 s  3/3 v0, v0 Deployment completed successfully
         15 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         25 s  1/1 v0 + 1/2 v1, v1 Deployment is running
         35 s  2/3 v1, v1 Deployment is running
         45 s  3/3 v1, v1 Deployment completed successfully
      "
    `);
    expect(world.store.versionsOf("default", "web").map(({ stable }) => stable)).toEqual([true, true]);
  });

  test("fails at the first unhealthy instance, and leaves the others alone", () => {
    const world = running(3);
    world.fate = () => ({ failsAfter: 2 });
    world.register(web("two", 3));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         13 s  2/2 v0, v1 Failed due to unhealthy allocations
      "
    `);
  });

  const descriptions = ({ store }: RolloutWorld) =>
    [...store.deployments.values()]
      .toSorted((left, right) => left.jobVersion - right.jobVersion)
      .map(({ jobVersion, statusDescription }) => `v${jobVersion} ${statusDescription}`);

  test("returns to the last stable version if the job asks for that", () => {
    const world = running(3, { autoRevert: true });
    world.fate = (version) => (version === 1 ? { failsAfter: 2 } : { healthyAfter: 10 });
    world.register(web("two", 3, { autoRevert: true }));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         13 s  2/3 v2, v2 Deployment is running
         23 s  3/3 v2, v2 Deployment completed successfully
      "
    `);
  });

  test("does not return to a version that has just failed", () => {
    const world = running(3, { autoRevert: true });
    world.fate = () => ({ failsAfter: 2 });
    world.register(web("two", 3, { autoRevert: true }));
    world.pass(60);
    expect(descriptions(world)).toEqual([
      "v0 Deployment completed successfully",
      "v1 Failed due to unhealthy allocations - rolling back to job version 0",
      "v2 Failed due to unhealthy allocations - not rolling back to stable job version 0 as current job has same specification",
    ]);
  });

  test("fails at its deadline if its instances never become healthy, or if no node has room for them", () => {
    const silent = running(2);
    silent.fate = () => ({});
    silent.register(web("two", 2));
    expect(silent.pass(120).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         71 s  1/1 v0 + 0/1 v1, v1 Failed due to progress deadline
      "
    `);
    const full = new RolloutWorld(0);
    full.register(web("one", 2));
    expect(full.pass(120).takeTranscript()).toMatchInlineSnapshot(`
      "
          0 s  nothing, v0 Deployment is running
         60 s  nothing, v0 Failed due to progress deadline
      "
    `);
    full.addNode(1);
    expect(full.takeTranscript()).toMatchInlineSnapshot(`
      "
        120 s  0/2 v0, v0 Failed due to progress deadline
      "
    `);
  });

  test("continues with a new leader, which gives the nodes 30 seconds to report", () => {
    const world = running(2);
    world.fate = () => ({ healthyAfter: 20 });
    world.register(web("two", 2, { progressDeadlineNs: 15e9 }));
    world.pass(10).changeLeader();
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         31 s  1/2 v1, v1 Deployment is running
         51 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("is cancelled by a newer version, and by a stop of the job", () => {
    const world = running(3);
    world.register(web("two", 3));
    world.pass(5);
    world.register(web("three", 4));
    world.pass(5);
    world.register({ ...web("three", 4), stop: true });
    expect(world.takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         16 s  2/2 v0 + 0/2 v2, v2 Deployment is running
         21 s  nothing, v2 Cancelled due to newer version of job
      "
    `);
  });

  test("replaces lost instances with the old version if the new one may not take another step", () => {
    const world = running(3);
    world.register(web("two", 3));
    for (const number of [1, 2]) world.loseNode(number);
    expect(world.pass(70).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         11 s  1/2 v0 + 0/1 v1, v1 Deployment is running
         21 s  1/2 v1 + 1/1 v0, v1 Deployment is running
         31 s  2/3 v1, v1 Deployment is running
         41 s  3/3 v1, v1 Deployment completed successfully
      "
    `);
  });
});

test("lost instances are replaced in their old version, even if capacity only becomes available much later", () => {
  const world = new RolloutWorld(1);
  world.register(web("one", 2, { canary: 1 }));
  world.pass(11).takeTranscript();
  world.register(web("two", 2, { canary: 1 }));
  world.pass(20).loseNode(1);
  world.pass(20).addNode(2);
  expect(world.pass(11).takeTranscript()).toMatchInlineSnapshot(`
    "
       11 s  2/2 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
       21 s  2/2 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
       31 s  nothing, v1 Deployment is running but requires manual promotion
       51 s  0/1 v1 + 0/2 v0, v1 Deployment is running but requires manual promotion
       61 s  1/1 v1 + 2/2 v0, v1 Deployment is running but requires manual promotion
    "
  `);
});

describe("canaries", () => {
  test("run beside the old version until somebody promotes them, however long that takes", () => {
    const world = running(3, { canary: 1 });
    world.register(web("two", 3, { canary: 1 }));
    expect(promote(world)).toMatchObject({
      failure: { message: '1 error occurred:\n\t* Task group "web" has 0/1 healthy allocations\n\n' },
    });
    world.pass(300);
    expect(promote(world).ok).toBe(true);
    world.evaluate("web");
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  3/3 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         21 s  3/3 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
        312 s  1/1 v0 + 1/2 v1, v1 Deployment is running
        322 s  2/3 v1, v1 Deployment is running
        332 s  3/3 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("promote themselves with auto_promote, even if there are as many canaries as instances (blue/green)", () => {
    const world = running(3, { canary: 3 });
    world.register(web("two", 3, { canary: 3, autoPromote: true }));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  3/3 v0 + 0/3 v1, v1 Deployment is running pending automatic promotion
         21 s  3/3 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("are stopped if one of them fails", () => {
    const world = running(3, { canary: 2 });
    world.fate = (_, nameIndex) => (nameIndex === 1 ? { failsAfter: 3 } : { healthyAfter: 1 });
    world.register(web("two", 3, { canary: 2 }));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  3/3 v0 + 0/2 v1, v1 Deployment is running but requires manual promotion
         12 s  3/3 v0 + 1/2 v1, v1 Deployment is running but requires manual promotion
         14 s  3/3 v0, v1 Failed due to unhealthy allocations
      "
    `);
  });

  test("can still be promoted after the server restarts from a snapshot", () => {
    const world = running(2, { canary: 1 });
    world.register(web("two", 2, { canary: 1 }));
    world.pass(15).restart();
    expect(promote(world).ok).toBe(true);
    world.evaluate("web");
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         21 s  2/2 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
         27 s  1/2 v1, v1 Deployment is running
         37 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("are replaced if their node is lost", () => {
    const world = running(1, { canary: 1 });
    world.register(web("two", 1, { canary: 1 }));
    world.pass(20);
    const { allocations, nodes } = world.store;
    const canary = allocations.ofJob("default", "web").find((slot) => allocations.jobAt(slot).version === 1) as number;
    world.loseNode(nodes.at(allocations.columns.node.get(canary))?.name === "node-1" ? 1 : 2);
    expect(world.pass(20).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         21 s  1/1 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
         31 s  1/1 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         41 s  1/1 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
      "
    `);
    expect(promote(world).ok).toBe(true);
  });
});

describe("an unhealthy instance", () => {
  /** Returns the job with a policy that replaces failed instances after five seconds. */
  function replacing(job: Job, policy: Partial<ReschedulePolicy>): Job {
    const reschedulePolicy = empty(ReschedulePolicy, { delayNs: 5e9, delayFunction: "constant", ...policy });
    return { ...job, taskGroups: (job.taskGroups ?? []).map((group) => ({ ...group, reschedulePolicy })) };
  }

  /** Lets the first `count` instances of the new version fail after two seconds. The others work. */
  function firstFail(world: RolloutWorld, count: number): void {
    let left = count;
    world.fate = (version) => (version === 1 && left-- > 0 ? { failsAfter: 2 } : { healthyAfter: 10 });
  }

  test("is not replaced in a version whose deployment was failed while it was starting", () => {
    const world = running(2);
    firstFail(world, Infinity);
    world.register(replacing(web("two", 2), { unlimited: true }));
    const deploymentId = world.store.latestDeployment("default", "web")?.id ?? "";
    const known = { statusDescription: "", revertTo: null, evaluation: null, trackedVersions: 6 };
    world.apply({ name: "deploymentStatus", payload: { deploymentId, status: "failed", ...known } });
    const { allocations } = world.pass(60).store;
    expect(allocations.ofJob("default", "web").map((slot) => allocations.jobAt(slot).version)).toEqual([0, 0, 1]);
  });

  test("is replaced, and the rollout continues when the replacement is healthy, even under a new leader", () => {
    const world = running(2);
    firstFail(world, 2);
    world.register(replacing(web("two", 2), { unlimited: true }));
    world.pass(4).changeLeader();
    world.pass(5).restart();
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         13 s  1/1 v0, v1 Deployment is running
         18 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         20 s  1/1 v0, v1 Deployment is running
         25 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         35 s  1/2 v1, v1 Deployment is running
         45 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("ends the rollout if no attempt is left", () => {
    const world = running(2);
    firstFail(world, 9);
    world.register(replacing(web("two", 2), { attempts: 2, intervalNs: 3600e9 }));
    expect(world.pass(600).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         13 s  1/1 v0, v1 Deployment is running
         18 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         20 s  1/1 v0, v1 Deployment is running
         25 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         27 s  1/1 v0, v1 Failed due to unhealthy allocations
      "
    `);
  });

  test("is replaced until the progress deadline if the attempts are not limited", () => {
    const world = running(1);
    firstFail(world, 99);
    world.register(replacing(web("two", 1), { unlimited: true }));
    const lines = world.pass(600).takeTranscript().trim().split("\n");
    expect(lines.at(-1)).toMatchInlineSnapshot(`"   71 s  nothing, v1 Failed due to progress deadline"`);
    expect([...world.store.evaluations.values()].filter(({ status }) => status === "pending")).toEqual([]);
  });

  test("ends the rollout at once if there is no progress deadline", () => {
    const world = running(2);
    firstFail(world, 1);
    world.register(replacing(web("two", 2, { progressDeadlineNs: 0 }), { unlimited: true }));
    expect(world.pass(600).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         13 s  1/1 v0, v1 Failed due to unhealthy allocations
      "
    `);
  });

  test("is stopped and replaced if it still runs", () => {
    const world = running(2);
    let isFirst = true;
    world.fate = () => {
      const fate = isFirst ? { unhealthyAfter: 5 } : { healthyAfter: 10 };
      isFirst = false;
      return fate;
    };
    world.register(replacing(web("two", 2), { unlimited: true }));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  1/1 v0 + 0/1 v1, v1 Deployment is running
         31 s  1/2 v1, v1 Deployment is running
         41 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("that is a canary is replaced by another canary", () => {
    const world = running(2, { canary: 1 });
    firstFail(world, 1);
    world.register(replacing(web("two", 2, { canary: 1, autoPromote: true }), { unlimited: true }));
    expect(world.pass(60).takeTranscript()).toMatchInlineSnapshot(`
      "
         11 s  2/2 v0 + 0/1 v1, v1 Deployment is running pending automatic promotion
         13 s  2/2 v0, v1 Deployment is running pending automatic promotion
         18 s  2/2 v0 + 0/1 v1, v1 Deployment is running pending automatic promotion
         28 s  1/2 v1, v1 Deployment is running
         38 s  2/2 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("of the old version is replaced in that version while canaries wait for their promotion", () => {
    const world = new RolloutWorld(3);
    world.fate = (version, nameIndex) =>
      version === 0 && nameIndex === 0 ? { healthyAfter: 5, failsAfter: 30 } : { healthyAfter: 5 };
    world.register(replacing(web("one", 2, { canary: 1 }), { unlimited: true }));
    world.pass(20);
    world.register(replacing(web("two", 2, { canary: 1 }), { unlimited: true }));
    expect(world.pass(25).takeTranscript()).toMatchInlineSnapshot(`
      "
          0 s  0/2 v0, v0 Deployment is running
          5 s  2/2 v0, v0 Deployment completed successfully
         20 s  2/2 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         25 s  2/2 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
         30 s  1/1 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
         35 s  1/2 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
         40 s  2/2 v0 + 1/1 v1, v1 Deployment is running but requires manual promotion
      "
    `);
  });
});

describe("a deployment does not get stuck", () => {
  const latest = (world: RolloutWorld) => world.store.latestDeployment("default", "web");

  test("if its only instance is lost with its node before it becomes healthy", () => {
    const world = new RolloutWorld(1);
    world.fate = () => ({});
    world.register(web("one", 1));
    world.pass(20).addNode(2);
    world.loseNode(1);
    world.pass(20).addNode(3);
    world.loseNode(2);
    expect(latest(world.pass(25))?.statusDescription).toBe("Failed due to progress deadline");
  });

  test("if it is promoted although it has no canaries", () => {
    const world = running(2);
    world.fate = () => ({});
    world.register(web("two", 2));
    expect(promote(world.pass(50)).ok).toBe(true);
    expect(latest(world.pass(15))?.statusDescription).toBe("Failed due to progress deadline");
  });

  test("if its canary cannot be placed", () => {
    const world = running(2);
    world.register({ ...web("two", 2, { canary: 1 }), datacenters: ["nowhere"] });
    expect(world.pass(60).takeTranscript()).toMatch(/71 s {2}2\/2 v0, v1 Failed due to progress deadline\n$/);
  });

  test.each([1, 6])("if the count changes from 4 to %i halfway", (count) => {
    const world = running(4);
    world.register(web("two", 4));
    world.pass(15).register(web("two", count));
    expect(world.pass(60).takeTranscript()).toContain(`s  ${count}/${count} v2, v2 Deployment completed successfully`);
  });

  test.each([
    [100, "successful"],
    [130, "failed"],
  ])("if a group with a longer deadline than the other needs %i s", (slowSeconds, status) => {
    const world = new RolloutWorld(3);
    const groupOf = (name: string, count: number, progressDeadlineNs: number) =>
      sampleGroup({ ...web("one", count, { progressDeadlineNs }).taskGroups?.[0], name });
    world.fate = (_, nameIndex) => ({ healthyAfter: nameIndex === 0 ? 5 : slowSeconds });
    world.register(sampleJob({ taskGroups: [groupOf("quick", 1, 40e9), groupOf("slow", 2, 120e9)] }));
    expect(latest(world.pass(99))?.status).toBe("running");
    expect(latest(world.pass(26))?.status).toBe(status);
  });

  test.each([-1, 0, 1])("if it is promoted %i s from its deadline", (offsetSeconds) => {
    const world = running(3);
    world.register(web("two", 3, { canary: 1 }));
    expect(promote(world.pass(10 + 60 + offsetSeconds)).ok).toBe(true);
    world.evaluate("web");
    expect(latest(world.pass(25))?.status).toBe("successful");
  });
});
