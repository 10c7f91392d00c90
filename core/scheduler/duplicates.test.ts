import { expect, test } from "vitest";
import { type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";

function web(text: string, count: number): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, canary: 1, autoPromote: true });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update })] });
}

test("a promoted canary stays although the old instance of its name is younger", () => {
  const world = new RolloutWorld(1);
  const { allocations } = world.store;
  world.register(web("one", 1));
  world.pass(15).addNode(2);
  world.register(web("two", 1));
  world.loseNode(1);
  world.pass(15);
  const states = allocations
    .ofJob("default", "web")
    .map((slot) => `v${allocations.jobAt(slot).version} ${allocations.desiredAt(slot)}`);
  expect(states).toEqual(["v0 stop", "v1 run", "v0 stop"]);
});
