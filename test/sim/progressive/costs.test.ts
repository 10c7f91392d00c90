/** These tests count work instead of measuring time, so that they also pass on a busy machine. */
import { expect, test, vi } from "vitest";
import { type Logger, ok } from "#core/base";
import { progressiveStatesOf } from "#core/model";
import { Destinations, ProgressiveDriver } from "#server/progressive";
import { ManualTime } from "#test/clients";
import { RolloutWorld } from "#test/models";
import { defaultBlock, meshJob } from "./jobs.ts";

const NODES = 20;
const logger: Logger = { log: () => undefined, child: () => logger };

/** Returns a region whose nodes are not connected, and whose deployments all wait for their callers. */
async function shifting(rollouts: number) {
  const [world, time] = [new RolloutWorld(NODES), new ManualTime()];
  const { store, random } = world;
  world.fate = () => ({ healthyAfter: 1 });
  for (const text of ["old", "new"]) {
    for (let at = 0; at < rollouts; at++) world.register(meshJob(`api-${at}`, text, 1, defaultBlock));
    world.pass(3);
  }
  const isConnected = vi.fn(() => false);
  const lead = (): ProgressiveDriver =>
    new ProgressiveDriver({
      store,
      random,
      logger,
      isConnected,
      clock: time,
      timers: time,
      region: "",
      destinations: new Destinations(),
      openHelpers: () => Promise.reject(new Error("the jobs have no checks or webhooks")),
      propose: (command) => Promise.resolve(ok({ index: world.apply(command).changes.index })),
    });
  const deployments = () => [...store.activeDeployments].map((id) => store.deployments.get(id)!);
  const states = () => deployments().flatMap((each) => progressiveStatesOf(each));
  const driver = lead();
  for (let turn = 0; turn < 4; turn++) await time.pass(500);
  expect(states().map(({ phase }) => phase)).toEqual(Array.from({ length: rollouts }, () => "shifting"));
  return { world, time, driver, lead, isConnected, deployments, states };
}

test("all deployments share one search for the callers on absent nodes", async () => {
  const { world, time, isConnected } = await shifting(10);
  const walks = vi.spyOn(world.store.allocations, "ofNode");
  isConnected.mockClear();
  await time.pass(500);
  expect([isConnected.mock.calls.length, walks.mock.calls.length]).toEqual([NODES, NODES]);
});

test("a new leader waits for the pause that the callers of all deployments have caused", async () => {
  const { world, time, driver, lead, deployments, states } = await shifting(10);
  driver.stop();
  for (const { id, taskGroups } of deployments()) {
    const { progressive, desiredCanaries, desiredBaselines } = taskGroups!["web"]!;
    const rest = { deploymentId: id, group: "web", desiredCanaries, desiredBaselines, evaluation: null };
    world.apply({ name: "progressiveUpdate", payload: { ...rest, progressive: { ...progressive!, callers: 500 } } });
  }
  lead();
  const callersAfter = async (seconds: number): Promise<number | undefined> => {
    for (let turn = 0; turn < 2 * seconds; turn++) await time.pass(500);
    return states()[0]?.callers;
  };
  // With 5,000 proxies in all, each of them reports every 10 s. The leader waits for three such pauses, and then 30 s
  // more for the callers that are still missing.
  expect([await callersAfter(55), await callersAfter(10)]).toEqual([500, 0]);
});
