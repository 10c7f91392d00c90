import { describe, expect, test } from "vitest";
import { type Job, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask } from "#test/models";
import { checkPromotion } from "./mod.ts";

function web(text: string, known: Partial<UpdateStrategy> = {}, type: Job["type"] = "service"): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, minHealthyTimeNs: 10e9, ...known });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ type, taskGroups: [sampleGroup({ count: type === "system" ? 1 : 3, tasks, update })] });
}

function running(type?: Job["type"]): RolloutWorld {
  const world = new RolloutWorld(3);
  world.register(web("one", {}, type));
  return world.pass(40);
}

/** The slot of the first instance of the second version. */
const FIRST_NEW = 3;
const latest = ({ store }: RolloutWorld) => store.latestDeployment("default", "web") ?? expect.unreachable();
const groupState = (world: RolloutWorld) => latest(world).taskGroups?.["web"];

describe.each(["service", "system"] as const)("the rollout of a %s job", (type) => {
  function crashedAfter(seconds: number): RolloutWorld {
    const world = running(type);
    world.register(web("two", {}, type));
    return world.pass(seconds).reportRestart(FIRST_NEW, "pending").pass(20);
  }

  test("replaces an instance that is down first", () => {
    const world = running(type).reportRestart(1, "pending");
    world.register(web("two", {}, type));
    expect([0, 1, 2].map((slot) => world.store.allocations.isLiveAt(slot))).toEqual([true, false, true]);
  });

  test("continues only when a restarted instance has run for min_healthy_time", () => {
    const world = crashedAfter(13).reportRestart(FIRST_NEW, "running");
    expect(groupState(world.pass(9))?.placedAllocs).toBe(2);
    expect(groupState(world.pass(1))?.placedAllocs).toBe(3);
  });

  test("succeeds only when all new instances are back", () => {
    const world = crashedAfter(23).reportRestart(FIRST_NEW, "running");
    expect(latest(world.pass(9)).status).toBe("running");
    expect(latest(world.pass(1)).status).toBe("successful");
  });

  test.each([13, 23])("fails at its deadline if an instance keeps crashing from second %i on", (seconds) => {
    const world = crashedAfter(seconds);
    for (let round = 0; round < 5; round++)
      world.reportRestart(FIRST_NEW, "running").pass(2).reportRestart(FIRST_NEW, "pending").pass(8);
    expect(latest(world).statusDescription).toBe("Failed due to progress deadline");
  });

  test("does not wait for an instance that it has only updated in place", () => {
    const world = running(type).reportRestart(1, "pending");
    world.register(web("one", { maxParallel: 2 }, type));
    expect(latest(world.pass(1))).toMatchObject({ jobVersion: 1, status: "successful" });
  });
});

describe("a canary that is down", () => {
  test("delays the automatic promotion", () => {
    const world = running();
    let canaries = 0;
    world.fate = () => ({ healthyAfter: 10 * ++canaries });
    world.register(web("two", { canary: 2, autoPromote: true }));
    world.pass(13).reportRestart(FIRST_NEW, "pending").pass(20);
    expect(groupState(world)?.promoted).toBe(false);
    expect(groupState(world.reportRestart(FIRST_NEW, "running").pass(10))?.promoted).toBe(true);
  });

  test("cannot be promoted by hand, but does not fail a deployment that has waited for long", () => {
    const world = running();
    const mayPromote = (group: string): boolean => checkPromotion(world.store, latest(world), [group], world.nowMs).ok;
    world.register(web("two", { canary: 1 }));
    world.pass(200).reportRestart(FIRST_NEW, "pending").pass(5);
    expect([mayPromote("web"), mayPromote("other")]).toEqual([false, true]);
    world.reportRestart(FIRST_NEW, "running").pass(10);
    expect([mayPromote("web"), latest(world).status]).toEqual([true, "running"]);
  });
});
