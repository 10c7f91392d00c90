import { expect, test } from "vitest";
import type { Deployment, Job } from "#core/model";
import { explainJob } from "#core/why";
import { RegionsWorld } from "#test/rollouts";
import { openMesh, shapeOf } from "./regions.ts";

/** Returns the regions of a rollout with `fail_all`, at the moment when the first one has passed its steps. */
async function afterFirstRegion() {
  const world = new RegionsWorld(["eu", "us", "ap"]);
  const regionOf = (name: string) => {
    const region = world.region(name);
    const deployment = () => region.store.deploymentsOf("default", "web").find(({ jobVersion }) => jobVersion === 1);
    return {
      world: region.world,
      callers: openMesh(world, name),
      deployment: () => deployment() as Deployment,
      status: () => deployment()?.status,
      state: () => deployment()?.taskGroups?.["web"]?.progressive,
    };
  };
  const [eu, us, ap] = [regionOf("eu"), regionOf("us"), regionOf("ap")];
  const pass = async (seconds: number, isOver = (): boolean => false): Promise<void> => {
    for (let left = seconds; left > 0 && !isOver(); left--) {
      for (const { callers } of [eu, us, ap]) callers.report();
      await world.pass(1);
    }
  };
  const until = async (isOver: () => boolean): Promise<void> => {
    await pass(120, isOver);
    expect(isOver(), world.takeTranscript()).toBe(true);
  };
  world.run("eu", { ...shapeOf("old", "fail_all"), maxParallel: 0 });
  await pass(20);
  world.run("eu", shapeOf("new", "fail_all"));
  await until(() => eu.status() === "blocked");
  return { eu, us, pass, until };
}

const bad = { errorRate: 0.05, slowness: 1 };

test.each([
  ["its callers have not acknowledged the shares", { appliedPercent: 100 }, "withdrawing", 0],
  ["its old version has no healthy instance", { healthyOthers: 0 }, "stranded", 100],
])("fail_all does not revert a finished region while %s", async (_, change, phase, percent) => {
  const { eu, us, pass, until } = await afterFirstRegion();
  eu.callers.tamper = (report) => ({ ...report, ...change });
  us.callers.behaviour = bad;
  await until(() => us.status() === "failed");
  await pass(10);
  expect([eu.status(), eu.state()?.phase, eu.callers.canaryPercent]).toEqual(["blocked", phase, percent]);
  eu.callers.tamper = (report) => report;
  await until(() => eu.status() === "failed");
  expect(eu.deployment().statusDescription).toBe(
    "Failed due to web: an error in a peer region - rolling back to job version 0",
  );
});

test("a bad verdict reaches the other regions although the job is stopped during the withdrawal", async () => {
  const { eu, us, until } = await afterFirstRegion();
  us.callers.behaviour = bad;
  us.callers.tamper = (report) => ({ ...report, appliedPercent: 25 });
  await until(() => us.state()?.phase === "withdrawing");
  const stop = { purge: false, evaluation: null, noShutdownDelay: false, trackedVersions: 6 };
  us.world.apply({ name: "jobDeregister", payload: { namespace: "default", jobId: "web", ...stop } });
  await until(() => eu.status() !== "blocked");
  expect([eu.status(), us.status()]).toEqual(["failed", "failed"]);
  expect(us.deployment().statusDescription).toMatch(/^Failed due to web: .* the job was stopped or changed$/);
});

test("a finished region that cannot move its traffic back stops the region after it", async () => {
  const { eu, us, until } = await afterFirstRegion();
  eu.callers.tamper = (report) => ({ ...report, healthyOthers: 0 });
  await until(() => us.callers.canaryPercent > 0);
  await eu.callers.driver.obey(eu.deployment().id, "abort", []);
  await until(() => us.status() !== "running");
  expect([eu.status(), eu.state()?.phase]).toEqual(["blocked", "stranded"]);
  expect([us.status(), us.callers.canaryPercent]).toEqual(["failed", 0]);
});

test("a finished region says that it has lost its canaries, and can be aborted", async () => {
  const { eu, pass, until } = await afterFirstRegion();
  eu.callers.tamper = (report) => ({ ...report, healthyOthers: 1 });
  eu.world.loseNode(3);
  await until(() => eu.status() === "unblocking");
  await pass(5);
  expect(eu.state()?.message).toMatch(/^waiting for healthy instances: .*drover deployment abort/);
  const { store } = eu.world;
  const steps = explainJob(store, store.job("default", "web") as Job, { group: undefined, node: undefined }, 0);
  let step = steps.next();
  while (!step.done) step = steps.next();
  expect(step.value.waits?.map(({ message }) => message).join()).toContain('Group "web" waits for its canaries: 0 of');
  await eu.callers.driver.obey(eu.deployment().id, "abort", []);
  await until(() => eu.status() === "failed");
  expect(eu.deployment().statusDescription).toBe("Deployment was aborted - rolling back to job version 0");
});
