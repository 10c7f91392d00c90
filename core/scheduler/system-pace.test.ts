import { expect, test } from "vitest";
import { type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";

function daemon(text: string, maxParallel = 1, name = "web"): Job {
  const update = empty(UpdateStrategy, { maxParallel });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ type: "system", taskGroups: [sampleGroup({ name, count: 1, tasks, update })] });
}

/** Lets a rollout fail on the first of two nodes, and then loses the second. */
function failAndLose(world: RolloutWorld): void {
  world.fate = () => ({ failsAfter: 1 });
  world.register(daemon("broken"));
  world.pass(5).loseNode(2);
}

function versionsAfterReturn(world: RolloutWorld): number[] {
  world.addNode(2);
  const { allocations } = world.store;
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  return live.map((slot) => allocations.jobAt(slot).version);
}

test.each([
  ["the latest stable version", daemon("two"), 1],
  ["a later version that needed no rollout", daemon("two", 0), 1],
  ["the new version of a group that the old one lacks", daemon("two", 1, "other"), 2],
])("after a failed rollout and the loss of all old allocations, a node gets %s", (_, second, version) => {
  const world = new RolloutWorld(2);
  world.register(daemon("one"));
  world.pass(10).register(second);
  failAndLose(world.pass(30));
  world.collectGarbage();
  expect(versionsAfterReturn(world)).toEqual([version]);
});

test("without a stable version, a node that returns gets one that was healthy", () => {
  const world = new RolloutWorld(2);
  const fates = [{ failsAfter: 5 }, { healthyAfter: 1 }];
  world.fate = () => fates.shift() ?? {};
  world.register(daemon("one"));
  failAndLose(world.pass(10));
  expect(versionsAfterReturn(world)).toEqual([0]);
});
