import { expect, test } from "vitest";
import { type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";

function web(text: string, count: number): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, canary: 1, autoPromote: true });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update })] });
}

function liveVersions({ store: { allocations } }: RolloutWorld): number[] {
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  return live.map((slot) => allocations.jobAt(slot).version);
}

/** Loses three instances that find no room, and registers `next` before a new node joins. */
function interruptedBy(next: Job): RolloutWorld {
  const world = new RolloutWorld(1);
  world.register(web("one", 3));
  world.pass(15).loseNode(1);
  world.register(next);
  world.addNode(2);
  return world.pass(15);
}

test.each([
  ["stopped", { ...web("one", 3), stop: true }],
  ["scaled to zero", web("one", 0)],
])("a job that was %s starts only its new version", (_, next) => {
  const world = interruptedBy(next);
  world.register(web("two", 3));
  expect(liveVersions(world)).toEqual([2, 2, 2]);
});

test("a group grows in the version that has been rolled out since it lost instances", () => {
  const world = interruptedBy(web("one", 1));
  world.register(web("two", 1));
  world.pass(15).register(web("two", 3));
  expect(liveVersions(world)).toEqual([3, 3, 3]);
});
