import { expect, test } from "vitest";
import { sampleNode } from "#test/models";
import { openOverviews } from "#cli/agent";
import { type RulesRegion, RulesWorld } from "./world.ts";

async function start(prepare: (us: RulesRegion) => void, world = new RulesWorld("eu", "us")) {
  const [eu, us] = world.regions as [RulesRegion, RulesRegion];
  const { time, random, logger } = world;
  prepare(us);
  await time.pass(1000);
  const open = (region: RulesRegion) =>
    openOverviews({ acl: { enabled: true } }, world.regionsOf(region), region, {
      clock: time,
      timers: time,
      random,
      logger,
    });
  const [ofUs, overviews] = [open(us), open(eu)];
  const hasAllLists = () =>
    (["jobs", "nodes"] as const).every((list) => overviews.get("us", list) && ofUs.get("eu", list));
  const nodes = () => overviews.get("us", "nodes");
  const answers = () => world.sent.filter(({ name }) => name === "overview.read").map(({ answerBytes }) => answerBytes);
  /**
   * Advances the clock until a condition holds. A fixed time would not do, because compression runs in a real thread.
   */
  const passUntil = async (isMet: () => unknown): Promise<void> => {
    while (!(await isMet())) await time.pass(50);
  };
  return { world, time, us, nodes, answers, hasAllLists, passUntil };
}

function addNodes(region: RulesRegion, from: number, count: number, name = "node"): void {
  for (let number = from; number < from + count; number++)
    region.write({ name: "nodeRegister", payload: { node: sampleNode(number, { name }), evaluations: null } });
}

test("an overview follows its region, costs little while nothing changes, and ages while the region is away", async () => {
  const { world, time, us, nodes, answers, hasAllLists, passUntil } = await start((region) => addNodes(region, 1, 20));
  await passUntil(hasAllLists);
  world.sent.length = 0;
  await time.pass(60_000);
  expect(answers().length).toBeLessThanOrEqual(20);
  expect(Math.max(...answers())).toBeLessThan(20);
  addNodes(us, 21, 1);
  await passUntil(async () => (await nodes()?.rows())?.length === 21);
  us.isCut = true;
  await time.pass(600_000);
  expect(nodes()?.ageMs).toBeGreaterThanOrEqual(600_000);
  expect(await nodes()?.rows()).toHaveLength(21);
});

test("the overview of a large region is truncated", async () => {
  const { nodes, passUntil } = await start((us) => addNodes(us, 1, 1200, "n".repeat(1000)));
  await passUntil(nodes);
  expect(nodes()?.isTruncated).toBe(true);
  expect(Buffer.concat((await nodes()?.rows()) ?? []).length / 2 ** 20).toBeCloseTo(1);
});

test("a region with rules of its own gives out no overview", async () => {
  const { time, nodes, answers } = await start((us) => us.wipe("us"), new RulesWorld("eu", "us", "ap"));
  await time.pass(60_000);
  expect([nodes(), Math.max(...answers())]).toEqual([undefined, 0]);
});
