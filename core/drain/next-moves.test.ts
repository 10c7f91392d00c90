import { expect, test, vi } from "vitest";
import { DisconnectStrategy, type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";
import { movesOf } from "./next-moves.ts";

function web(text: string, count: number, known: Partial<UpdateStrategy> = {}, replace = true): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, canary: 1, ...known });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  const disconnect = empty(DisconnectStrategy, { lostAfterNs: 3600e9, replace });
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update, disconnect })] });
}

/** Returns the versions of the allocations that may leave if the node of the allocation in `slot` is drained. */
function leaving({ store, nowMs }: RolloutWorld, slot: number): number[] {
  const { allocations, nodes } = store;
  vi.spyOn(nodes, "draining", "get").mockReturnValue(new Set([allocations.columns.node.get(slot)]));
  return movesOf(store, allocations.versionAt(slot).jobCounts, nowMs).map((each) => allocations.jobAt(each).version);
}

function disconnected(replace: boolean): RolloutWorld {
  const world = new RolloutWorld(1);
  world.register(web("one", 2, {}, replace));
  world.pass(15).addNode(2);
  world.loseNode(1);
  return world.pass(15);
}

test("unknown originals do not count beside their replacements", () => {
  expect(leaving(disconnected(true), 2)).toHaveLength(1);
});

test("unknown allocations can still leave their own node", () => {
  expect(leaving(disconnected(true), 0)).toHaveLength(2);
  expect(leaving(disconnected(false), 0)).toHaveLength(1);
});

test("canaries make no room for regular instances, and move at their own pace", () => {
  const world = new RolloutWorld(1);
  world.register(web("one", 2));
  world.pass(15).register(web("two", 2, { canary: 2 }));
  expect(leaving(world.pass(15), 0)).toEqual([0, 1]);
});
