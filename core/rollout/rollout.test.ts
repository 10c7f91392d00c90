import { describe, expect, test } from "vitest";
import { NodePool } from "#core/model";
import { withoutPauses } from "#core/scheduler";
import { empty } from "#core/schema";
import { explainJob } from "#core/why";
import { type JobShape, RegionsWorld } from "#test/rollouts";
import { attachQuota, putQuota } from "#test/models";

// Each line of a transcript shows, for each region, the versions that run in brackets, and then the deployment.

const regions = ["eu", "us", "ap"];
const web = (text: string, more: Partial<JobShape> = {}): JobShape => ({ regions, text, update: {}, ...more });

/** Creates three regions in which version 0 runs and is stable. */
async function running(more: Partial<JobShape> = {}): Promise<RegionsWorld> {
  const world = new RegionsWorld(regions);
  world.run("eu", web("one", more));
  (await world.pass(40)).takeTranscript();
  return world;
}

const after = async (world: RegionsWorld, seconds: number): Promise<string> =>
  (await world.pass(seconds)).takeTranscript();
const jobIn = (world: RegionsWorld, name: string) => world.region(name).store.job("default", "web");
const openRecords = (world: RegionsWorld) => regions.filter((name) => world.region(name).store.rollouts.open.size > 0);

describe("turns", () => {
  test("regions deploy in order, and succeed together", async () => {
    const world = new RegionsWorld(regions);
    world.run("us", web("one"));
    expect(await after(world, 40)).toMatchInlineSnapshot(`
      "
        0 s  us answers: accepted
        1 s  eu [v0] v0 running | us [] v0 pending | ap [] v0 pending
       11 s  eu [v0] v0 blocked | us [] v0 pending | ap [] v0 pending
       12 s  eu [v0] v0 blocked | us [v0] v0 running | ap [] v0 pending
       22 s  eu [v0] v0 blocked | us [v0] v0 blocked | ap [] v0 pending
       23 s  eu [v0] v0 blocked | us [v0] v0 blocked | ap [v0] v0 running
       33 s  eu [v0] v0 blocked | us [v0] v0 blocked | ap [v0] v0 blocked
       34 s  eu [v0] v0 successful | us [v0] v0 successful | ap [v0] v0 successful
      "
    `);
    expect(regions.map((name) => jobIn(world, name)?.stable)).toEqual([true, true, true]);
    expect(openRecords(world)).toEqual([]);
  });

  test("with max_parallel = 2, two regions deploy at a time, in the order of the new version", async () => {
    const world = await running();
    world.run("eu", web("two", { regions: ["ap", "us", "eu"], maxParallel: 2 }));
    expect(await after(world, 30)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v0] v1 pending | us [v1] v1 running | ap [v1] v1 running
       11 s  eu [v0] v1 pending | us [v1] v1 blocked | ap [v1] v1 blocked
       12 s  eu [v1] v1 running | us [v1] v1 blocked | ap [v1] v1 blocked
       22 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 blocked
       23 s  eu [v1] v1 successful | us [v1] v1 successful | ap [v1] v1 successful
      "
    `);
  });

  test("a new version replaces a running rollout, and a waiting region replaces lost allocations", async () => {
    const world = await running({ count: 2 });
    world.run("eu", web("two", { count: 2 }));
    await world.pass(25);
    world.run("ap", web("three", { count: 2 }));
    await world.pass(2);
    for (const { store, world: own } of [world.region("us"), world.region("ap")]) {
      const { allocations, nodes } = store;
      const live = () => allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
      const [before = 0] = live();
      own.loseNode(Number.parseInt(nodes.idAt(allocations.columns.node.get(before)), 10));
      expect(live()).toHaveLength(2);
      expect(live()).not.toContain(before);
    }
    expect(await after(world, 70)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v0+v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       21 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
       22 s  eu [v1] v1 blocked | us [v0+v1] v1 running | ap [v0] v1 pending
       25 s  ap answers: accepted
       26 s  eu [v1+v2] v2 running | us [v0+v1] v2 pending | ap [v0] v2 pending
       36 s  eu [v2] v2 running | us [v0+v1] v2 pending | ap [v0] v2 pending
       46 s  eu [v2] v2 blocked | us [v0+v1] v2 pending | ap [v0] v2 pending
       47 s  eu [v2] v2 blocked | us [v0+v2] v2 running | ap [v0] v2 pending
       57 s  eu [v2] v2 blocked | us [v2] v2 running | ap [v0] v2 pending
       67 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v0] v2 pending
       68 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v0+v2] v2 running
       78 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v2] v2 running
       88 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v2] v2 blocked
       89 s  eu [v2] v2 successful | us [v2] v2 successful | ap [v2] v2 successful
      "
    `);
  });

  test("a paused region does not begin, and `job why` says what a region waits for", async () => {
    const world = await running();
    const [us, ap] = [world.region("us"), world.region("ap")];
    world.run("eu", web("two"));
    await world.pass(2);
    await us.services.deployments.pause(us.deploymentId, true);
    await world.pass(60);
    const why = withoutPauses(explainJob(ap.store, jobIn(world, "ap")!, { group: undefined, node: undefined }, 0));
    expect(why.waits?.map(({ message }) => message)).toEqual(["Version 1 waits for this region's turn: us is paused."]);
    await us.services.deployments.pause(us.deploymentId, false);
    expect(await after(world, 30)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
        3 s  eu [v1] v1 running | us [v0] v1 paused | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 paused | ap [v0] v1 pending
       63 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
       73 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v0] v1 pending
       74 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 running
       84 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 blocked
       85 s  eu [v1] v1 successful | us [v1] v1 successful | ap [v1] v1 successful
      "
    `);
  });

  test.each([
    ["a system job", { job: { Type: "system" } }],
    ["a service job without an update strategy", { update: { MaxParallel: 0 } }],
  ])("%s takes turns too", async (_, more) => {
    const world = await running(more);
    world.run("eu", web("two", more));
    await world.pass(1);
    expect(regions.map((name) => jobIn(world, name)?.version)).toEqual([1, 0, 0]);
    expect(await after(world, 200)).toMatch(
      /eu \[v1] v1 successful \| us \[v1] v1 successful \| ap \[v1] v1 successful\n$/,
    );
  });

  test.each([
    ["batch", { Type: "batch" }, "[v0]"],
    ["sysbatch", { Type: "sysbatch" }, "[v0]"],
    ["periodic", { Type: "batch", Periodic: { Specs: ["@daily"] } }, "[]"],
    ["parameterized", { Type: "batch", ParameterizedJob: {} }, "[]"],
  ])("a %s job begins everywhere at once", async (_, job, runs) => {
    const world = new RegionsWorld(regions);
    world.run("eu", { regions, text: "one", job });
    expect(await after(world, 1)).toContain(`eu ${runs} | us ${runs} | ap ${runs}`);
    expect(regions.map((name) => jobIn(world, name)?.status)).toEqual(["running", "running", "running"]);
    expect(openRecords(world)).toEqual([]);
  });
});

describe("a failure in the second region", () => {
  test("fails the later regions, and leaves the first blocked until somebody unblocks it", async () => {
    const world = await running();
    const eu = world.region("eu");
    world.run("eu", web("two", { breaksIn: ["us"] }));
    await world.pass(60);
    await eu.services.deployments.unblock(eu.deploymentId);
    expect(await after(world, 2)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
       12 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
       14 s  eu [v1] v1 blocked | us [] v1 running | ap [v0] v1 pending
       42 s  eu [v1] v1 blocked | us [] v1 failed | ap [v0] v1 pending
       43 s  eu [v1] v1 blocked | us [] v1 failed | ap [v0] v1 failed
       61 s  eu [v1] v1 successful | us [] v1 failed | ap [v0] v1 failed
      "
    `);
    expect(world.region("ap").store.rollouts.deploymentOf("default", "web")?.statusDescription).toBe(
      "Failed because of an error in peer region",
    );
  });

  test("with fail_all and auto_revert, returns every region to its stable version", async () => {
    const shape = { onFailure: "fail_all" as const, update: { AutoRevert: true } };
    const world = await running(shape);
    world.run("eu", web("two", { ...shape, breaksIn: ["us"] }));
    expect(await after(world, 70)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
       12 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
       14 s  eu [v1] v1 blocked | us [] v1 running | ap [v0] v1 pending
       42 s  eu [v1] v1 blocked | us [v2] v1 failed | ap [v0] v1 pending
       43 s  eu [v4] v1 failed | us [v2] v1 failed | ap [v0] v1 failed
      "
    `);
    expect(regions.map((name) => jobIn(world, name)?.taskGroups?.[0]?.tasks?.[0]?.config?.["args"])).toEqual([
      ["one"],
      ["one"],
      ["one"],
    ]);
  });

  test("with fail_local, lets the others deploy", async () => {
    const world = await running();
    world.run("eu", web("two", { onFailure: "fail_local", breaksIn: ["us"] }));
    expect(await after(world, 70)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
       12 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
       14 s  eu [v1] v1 blocked | us [] v1 running | ap [v0] v1 pending
       42 s  eu [v1] v1 blocked | us [] v1 failed | ap [v0] v1 pending
       43 s  eu [v1] v1 blocked | us [] v1 failed | ap [v1] v1 running
       53 s  eu [v1] v1 blocked | us [] v1 failed | ap [v1] v1 blocked
      "
    `);
  });

  test("never starts a new job in the regions after it", async () => {
    const world = new RegionsWorld(regions);
    world.run("eu", web("one", { breaksIn: ["us"] }));
    await world.pass(60);
    world.region("ap").world.evaluate("web");
    await world.pass(1);
    expect(world.region("ap").store.allocations.ofJob("default", "web")).toEqual([]);
    expect(jobIn(world, "ap")?.stop).toBe(true);
  });
});

test("a coordinator that is not a target of the job does not report that it has stopped the job", async () => {
  const world = new RegionsWorld(regions);
  world.run("eu", web("one", { regions: ["us"] }));
  await world.pass(40);
  expect(world.region("eu").store.rollouts.get("default", "web")?.rollout?.regions).toMatchObject([
    { name: "us", status: "successful" },
    { name: "eu", statusDescription: "Job is not deployed in this region" },
  ]);
});

describe("a region that is away", () => {
  test("at the start prevents the change", async () => {
    const world = await running();
    world.network.cut.add("ap");
    const { lastIndex } = world.region("us").store;
    world.run("eu", web("two"));
    expect(await after(world, 15)).toMatchInlineSnapshot(`
      "
        9 s  eu answers: Region "ap" does not answer, so no region was changed: no answer
      "
    `);
    expect(world.region("us").store.lastIndex).toBe(lastIndex);
  });

  test("in the middle delays the later regions until it returns", async () => {
    const world = await running();
    world.run("eu", web("two"));
    await world.pass(2);
    world.network.cut.add("us");
    await world.pass(98);
    world.network.cut.clear();
    expect(await after(world, 40)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
      101 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
      111 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v0] v1 pending
      112 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 running
      122 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 blocked
      123 s  eu [v1] v1 successful | us [v1] v1 successful | ap [v1] v1 successful
      "
    `);
  });

  test("at the end stays blocked until it returns, even if it was the coordinator", async () => {
    const world = await running();
    world.run("eu", web("two"));
    await world.pass(15);
    world.network.cut.add("eu");
    await world.pass(85);
    world.network.cut.clear();
    expect(await after(world, 15)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
       11 s  eu [v1] v1 blocked | us [v0] v1 pending | ap [v0] v1 pending
       12 s  eu [v1] v1 blocked | us [v1] v1 running | ap [v0] v1 pending
       22 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v0] v1 pending
       23 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 running
       33 s  eu [v1] v1 blocked | us [v1] v1 blocked | ap [v1] v1 blocked
       34 s  eu [v1] v1 blocked | us [v1] v1 successful | ap [v1] v1 successful
      102 s  eu [v1] v1 successful | us [v1] v1 successful | ap [v1] v1 successful
      "
    `);
  });

  test("can be left out, even if it has left claims behind, and stops the job when it returns", async () => {
    const world = await running();
    const hasCommitted = () => world.region("eu").store.rollouts.get("default", "web")?.rollout?.version === 1;
    world.network.onSend = () => void (hasCommitted() && world.network.cut.add("eu"));
    world.run("eu", web("two"));
    await world.pass(10);
    world.network.onSend = () => {};
    expect(world.region("us").store.rollouts.get("default", "web")?.claims).toHaveLength(1);
    world.run("us", web("three", { regions: ["us", "ap"] }));
    await world.pass(90);
    world.network.cut.clear();
    expect(await after(world, 20)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v0] v1 pending | us [v0] v0 successful | ap [v0] v0 successful
       10 s  us answers: accepted. Region "eu" does not answer. The job is stopped there when it answers again
       11 s  eu [v0] v1 pending | us [v2] v2 running | ap [v0] v2 pending
       21 s  eu [v0] v1 pending | us [v2] v2 blocked | ap [v0] v2 pending
       22 s  eu [v0] v1 pending | us [v2] v2 blocked | ap [v2] v2 running
       32 s  eu [v0] v1 pending | us [v2] v2 blocked | ap [v2] v2 blocked
       33 s  eu [v0] v1 pending | us [v2] v2 successful | ap [v2] v2 successful
      104 s  eu [] | us [v2] v2 successful | ap [v2] v2 successful
      "
    `);
    expect(openRecords(world)).toEqual([]);
  });

  test("catches up with a global purge, and then all records are collected", async () => {
    const world = await running();
    world.network.cut.add("ap");
    world.stop("us", "purge");
    await world.pass(20);
    await world.region("us").part.rollouts.collect(0);
    world.network.cut.clear();
    expect(await after(world, 20)).toMatchInlineSnapshot(`
      "
        0 s  us answers: accepted. Region "ap" does not answer. The job is stopped there when it answers again
        1 s  eu [] | us [] | ap [v0] v0 successful
       23 s  eu [] | us [] | ap []
      "
    `);
    await world.pass(4000);
    for (const { store } of world.regions.values()) expect([store.jobs.size, store.rollouts.rows.size]).toEqual([0, 0]);
  });

  test("keeps a job that was submitted there during the split", async () => {
    const world = await running();
    world.network.cut.add("ap");
    world.stop("eu", "stop");
    world.run("ap", web("two", { regions: ["ap"] }));
    await world.pass(20);
    world.network.cut.clear();
    expect(await after(world, 30)).toMatchInlineSnapshot(`
      "
        0 s  ap answers: accepted. Region "eu" does not answer. The job is stopped there when it answers again. Region "us" does not answer. The job is stopped there when it answers again
        0 s  eu answers: accepted. Region "ap" does not answer. The job is stopped there when it answers again
        1 s  eu [] | us [] | ap [v1] v1 running
       11 s  eu [] | us [] | ap [v1] v1 blocked
       12 s  eu [] | us [] | ap [v1] v1 successful
      "
    `);
    expect(openRecords(world)).toEqual([]);
  });
});

describe("submissions", () => {
  test("the same job gets no new version, during its rollout or after it", async () => {
    const world = new RegionsWorld(regions);
    for (const name of ["eu", "us"]) world.run(name, web("one"));
    await world.pass(5);
    world.run("ap", web("one"));
    await world.pass(40);
    world.run("eu", web("one"));
    expect((await after(world, 5)).match(/accepted/g)).toHaveLength(4);
    expect(regions.map((name) => jobIn(world, name)?.version)).toEqual([0, 0, 0]);
  });

  test("two at once take effect one after the other", async () => {
    const world = await running();
    world.run("eu", web("two"));
    world.run("ap", web("three"));
    expect(await after(world, 45)).toMatchInlineSnapshot(`
      "
        0 s  ap answers: accepted
        0 s  eu answers: accepted
        1 s  eu [v2] v2 running | us [v0] v2 pending | ap [v0] v2 pending
       11 s  eu [v2] v2 blocked | us [v0] v2 pending | ap [v0] v2 pending
       12 s  eu [v2] v2 blocked | us [v2] v2 running | ap [v0] v2 pending
       22 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v0] v2 pending
       23 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v2] v2 running
       33 s  eu [v2] v2 blocked | us [v2] v2 blocked | ap [v2] v2 blocked
       34 s  eu [v2] v2 successful | us [v2] v2 successful | ap [v2] v2 successful
      "
    `);
  });

  test("of two with the same check token, only one is accepted", async () => {
    const world = await running();
    const checkIndexes = new Map(regions.map((name) => [name, jobIn(world, name)?.jobModifyIndex ?? 0]));
    world.run("eu", web("two", { checkIndexes }));
    world.run("ap", web("three", { checkIndexes }));
    const transcript = await after(world, 10);
    expect([transcript.match(/accepted/g)?.length, transcript.match(/Enforcing job modify/g)?.length]).toEqual([1, 1]);
  });

  test("if one region refuses the job, no region is changed", async () => {
    const world = new RegionsWorld(regions);
    for (const name of ["eu", "us"]) await world.region(name).services.nodePools.put(empty(NodePool, { name: "gpu" }));
    world.run("eu", web("one", { job: { NodePool: "gpu" } }));
    await world.pass(1);
    for (const command of [putQuota({ cpu: 10 }, "team", "us"), attachQuota()]) world.region("us").world.apply(command);
    world.run("eu", web("one"));
    expect(await after(world, 3)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: Region "ap" refuses the job, so no region was changed: 1 error occurred:
      	* job "web" is in nonexistent node pool "gpu"


        1 s  eu [] | us [] | ap []
        1 s  eu answers: Region "us" refuses the job, so no region was changed: the job does not fit into the quota of its namespace: cpu exhausted (100 needed > 10 limit)
      "
    `);
    for (const { store } of world.regions.values()) expect([store.jobs.size, store.rollouts.rows.size]).toEqual([0, 0]);
  });

  test("a stop in one region cancels the regions that still wait", async () => {
    const world = await running();
    world.run("eu", web("two"));
    await world.pass(2);
    const stop = { namespace: "default", jobId: "web", purge: false, evalPriority: 0, noShutdownDelay: false };
    await world.region("us").services.jobs.deregister(stop);
    expect(await after(world, 30)).toMatchInlineSnapshot(`
      "
        0 s  eu answers: accepted
        1 s  eu [v1] v1 running | us [v0] v1 pending | ap [v0] v1 pending
        3 s  eu [v1] v1 running | us [] v1 cancelled | ap [v0] v1 cancelled
       11 s  eu [v1] v1 blocked | us [] v1 cancelled | ap [v0] v1 cancelled
       12 s  eu [v1] v1 successful | us [] v1 cancelled | ap [v0] v1 cancelled
      "
    `);
  });
});
