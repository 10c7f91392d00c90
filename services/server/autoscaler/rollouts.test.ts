/** A new count is a local version of a job, which must never cancel the rollout of a version across regions. */
import { expect, onTestFinished, test } from "vitest";
import { defaultSettings } from "#core/autoscaler";
import { type Logger, ok } from "#core/base";
import { Autoscaler } from "#server/autoscaler";
import { type JobShape, RegionsWorld } from "#test/rollouts";

const regions = ["eu", "us"];

function shape(text: string, more: Partial<JobShape> = {}): JobShape {
  const check = { load: { source: "prometheus", query: "wanted", strategy: { "pass-through": {} } } };
  const Scaling = { Min: 1, Max: 9, Policy: { evaluation_interval: "1s", check } };
  const Tasks = [{ Name: "web", Driver: "raw_exec", Config: { command: "/bin/true", args: [text] } }];
  const TaskGroups = [{ Name: "web", Count: 1, Tasks, Scaling, Update: { MaxParallel: 1 } }];
  return { regions, text, job: { TaskGroups }, ...more };
}

/** Rolls out a first version, and then starts an autoscaler in the region `name`. */
async function scaledIn(name: string) {
  const world = new RegionsWorld(regions);
  world.run("eu", shape("one"));
  await world.pass(40);
  const { store, services } = world.region(name);
  const script = { wanted: 1, beforeWrite: Promise.resolve() };
  const logger: Logger = { log: () => undefined, child: () => logger };
  const autoscaler = new Autoscaler({
    store,
    settings: { ...defaultSettings, sources: [{ name: "prometheus", namespaces: ["*"] }] },
    scale: (request) => script.beforeWrite.then(() => services.jobs.scale(request)),
    askPrometheus: async () => ok([[script.wanted]]),
    askNode: async () => ok([]),
    clock: world.time,
    timers: world.time,
    random: world.random,
    logger,
    metrics: { count: () => undefined },
  });
  onTestFinished(() => autoscaler.stop());
  return {
    world,
    script,
    status: () => autoscaler.statusOf(store, [...store.scalingPolicies.values()][0]!),
    deployments: () => regions.map((each) => world.region(each).store.rollouts.deploymentOf("default", "web")?.status),
    /** Submits the next version, and returns when the region has promised to take part in its rollout. */
    claim: async (next: JobShape): Promise<void> => {
      world.run("eu", next);
      for (let left = 500; left > 0 && !store.rollouts.get("default", "web")?.claims?.length; left--)
        await world.time.pass(1);
      expect(store.rollouts.get("default", "web")?.claims).toHaveLength(1);
    },
  };
}

test.each(regions)("the count in %s stays until all regions have deployed a new version", async (name) => {
  const { world, script, status, deployments, claim } = await scaledIn(name);
  await claim(shape("two"));
  script.wanted = 3;
  await world.pass(5);
  expect(deployments()).toEqual(["running", "pending"]);
  expect(status()).toMatchObject({ count: 1, state: "waiting", events: [] });
  await world.pass(12);
  expect(deployments()).toEqual(["blocked", "running"]);
  expect(status()).toMatchObject({ count: 1, state: "waiting", events: [] });
  await world.pass(40);
  expect(deployments()).toEqual(["successful", "successful"]);
  expect(status()).toMatchObject({ count: 3, events: [{ count: 3 }] });
});

test("the count stays while the region does not know whether a rollout takes place", async () => {
  const { world, script, status, claim } = await scaledIn("us");
  await claim(shape("two"));
  world.network.cut.add("us");
  script.wanted = 3;
  await world.pass(60);
  expect(status()).toMatchObject({ count: 1, reason: "the regions of the job are agreeing on a new version" });
  world.network.cut.clear();
  await world.pass(120);
  expect(status()).toMatchObject({ count: 3 });
});

test("a change that was decided just before a rollout began does not cancel it", async () => {
  const { world, script, status, deployments, claim } = await scaledIn("us");
  let write = (): void => undefined;
  script.beforeWrite = new Promise((resolve) => (write = resolve));
  script.wanted = 3;
  await world.pass(2);
  await claim(shape("two"));
  write();
  await world.pass(5);
  expect(deployments()).toEqual(["running", "pending"]);
  expect(status()).toMatchObject({ count: 1, state: "waiting", events: [] });
  await world.pass(60);
  expect(deployments()).toEqual(["successful", "successful"]);
  expect(status()).toMatchObject({ count: 3 });
});

test("a region that stays blocked after another has failed says how to let it scale again", async () => {
  const { world, script, status, deployments, claim } = await scaledIn("eu");
  await claim(shape("two", { breaksIn: ["us"] }));
  script.wanted = 3;
  await world.pass(700);
  expect(deployments()).toEqual(["blocked", "failed"]);
  expect(status()).toMatchObject({ count: 1, reason: expect.stringContaining("deployment unblock") });
});
