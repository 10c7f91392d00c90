import { expect, test } from "vitest";
import { DisconnectStrategy, type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";
import { checkPromotion } from "./mod.ts";

function web(text: string, count: number, known: Partial<UpdateStrategy> = {}, replace = true): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, canary: 1, ...known });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  const disconnect = empty(DisconnectStrategy, { lostAfterNs: 3600e9, replace });
  return sampleJob({ taskGroups: [sampleGroup({ count, tasks, update, disconnect })] });
}

const latest = ({ store }: RolloutWorld) => store.latestDeployment("default", "web") ?? expect.unreachable();
const mayPromote = (world: RolloutWorld): boolean =>
  checkPromotion(world.store, latest(world), ["web"], world.nowMs).ok;

test.each([true, false])("an unknown canary cannot be promoted, and fails nothing (replace = %s)", (replace) => {
  const world = new RolloutWorld(1);
  world.register(web("one", 1, {}, replace));
  world.pass(15).register(web("two", 1, {}, replace));
  world.pass(200).addNode(2);
  world.loseNode(1);
  expect(mayPromote(world.pass(1))).toBe(false);
  expect([mayPromote(world.pass(15)), latest(world).status]).toEqual([replace, "running"]);
});

test.each([true, false])("the automatic promotion does not count an unknown canary (replace = %s)", (replace) => {
  const world = new RolloutWorld(1);
  world.register(web("one", 2, {}, replace));
  world.fate = (_, nameIndex) => ({ healthyAfter: nameIndex === 0 ? 10 : 20 });
  world.pass(15).register(web("two", 2, { canary: 2, autoPromote: true }, replace));
  world.pass(12).addNode(2);
  world.loseNode(1);
  expect(latest(world.pass(15)).taskGroups?.["web"]?.promoted).toBe(false);
  expect(latest(world.pass(10)).taskGroups?.["web"]?.promoted).toBe(replace);
});
