import { encodeCommand } from "#core/fsm";
import { ENTRY_BYTES_MAX } from "#core/raft";
import { describe, expect, test } from "vitest";
import {
  type ClientStatus,
  Constraint,
  defaultSchedulerConfiguration,
  type Job,
  PeriodicConfig,
  type TaskGroup,
} from "#core/model";
import { packReport, type PushedChanges } from "#core/rpc";
import { empty } from "#core/schema";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const registration = {
  submission: null,
  enforceIndex: false,
  jobModifyIndex: 0,
  preserveCounts: false,
  preserveResources: false,
  trackedVersions: 6,
};

async function region(nodes: number, workers = 1): Promise<ManualLeader> {
  const region = new ManualLeader(workers);
  region.leader.lead(true);
  for (let number = 1; number <= nodes; number++) await join(region, number);
  return region;
}

async function join({ nodes }: ManualLeader, number: number): Promise<void> {
  const { id } = sampleNode(number);
  expect(await nodes.register(sampleNode(number))).toMatchObject({ ok: true });
  expect(await nodes.heartbeat(id, "s", "ready")).toMatchObject({ ok: true });
}

/** Lets time pass while the first node sends a heartbeat every five seconds. */
async function passAlive({ nodes, clock }: ManualLeader, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 5_000) {
    await nodes.heartbeat(sampleNode(1).id, "s", "ready");
    await clock.pass(5_000);
  }
}

function run(region: ManualLeader, id: string, count = 1, cpu = 100): void {
  const tasks = [sampleTask({ resources: { ...sampleTask().resources!, cpu } })];
  runGroups(region, id, [sampleGroup({ count, tasks })]);
}

function runGroups(region: ManualLeader, id: string, taskGroups: readonly TaskGroup[]): void {
  const evaluation = sampleEvaluation({ id: `eeeeeeee-0000-4000-8000-0000000${id.padStart(5, "0")}`, jobId: id });
  const job = sampleJob({ id, taskGroups });
  void region.propose({ name: "jobRegister", payload: { ...registration, job, evaluation } });
}

function stop(region: ManualLeader, id: string): void {
  const evaluation = sampleEvaluation({ id: `eeeeeeee-0000-4000-8000-0000001${id.padStart(5, "0")}`, jobId: id });
  const payload = { namespace: "default", jobId: id, purge: false, noShutdownDelay: false, trackedVersions: 6 };
  void region.propose({ name: "jobDeregister", payload: { ...payload, evaluation } });
}

const live = (region: ManualLeader, id: string) =>
  region.store.allocations.ofJob("default", id).filter((slot) => region.store.allocations.isLiveAt(slot)).length;

const statusesOf = (region: ManualLeader, id: string) =>
  region.store
    .evaluationsOf("default", id)
    .map(({ status }) => status)
    .toSorted();

const statusOf = (region: ManualLeader, number: number) => region.store.nodes.get(sampleNode(number).id)?.status;

describe("a leader", () => {
  test("places a job as soon as it is registered, and writes the evaluation together with the plan", async () => {
    const server = await region(1);
    run(server, "1", 3);
    await server.clock.pass(0);
    expect(live(server, "1")).toBe(3);
    const written = server.commands.filter(({ name }) => name === "planResult" || name === "evaluationUpdate");
    expect(written).toHaveLength(1);
    expect(server.store.evaluationsOf("default", "1")[0]).toMatchObject({ status: "complete" });
  });

  test("places nothing while evaluations are paused, and continues afterwards", async () => {
    const server = await region(1);
    const pause = (pauseEvalBroker: boolean): void => {
      const configuration = { ...defaultSchedulerConfiguration(), pauseEvalBroker };
      const payload = { configuration, enforceIndex: false, checkIndex: 0 };
      void server.propose({ name: "schedulerConfigure", payload });
    };
    pause(true);
    run(server, "1", 3);
    await server.clock.pass(1_000);
    expect(live(server, "1")).toBe(0);
    pause(false);
    await server.clock.pass(0);
    expect(live(server, "1")).toBe(3);
  });

  test("marks a node as down when it misses its heartbeats, and moves its allocations", async () => {
    const server = await region(2);
    run(server, "1");
    await server.clock.pass(0);
    const [slot] = server.store.allocations.ofJob("default", "1") as [number];
    const node = server.store.nodes.idAt(server.store.allocations.columns.node.get(slot));
    const other = node === sampleNode(1).id ? sampleNode(2).id : sampleNode(1).id;
    for (let second = 0; second < 90; second += 5) {
      await server.nodes.heartbeat(other, "s", "ready");
      await server.clock.pass(5_000);
    }
    expect(server.store.nodes.get(node)?.status).toBe("down");
    expect(server.store.allocations.clientAt(slot)).toBe("lost");
    expect(live(server, "1")).toBe(1);
  });

  test("marks a node as down later if that could not be written at first", async () => {
    const server = await region(1);
    server.plans = "refused";
    await server.clock.pass(120_000);
    expect(statusOf(server, 1)).toBe("ready");
    server.plans = "applied";
    await server.clock.pass(6_000);
    expect(statusOf(server, 1)).toBe("down");
  });

  test("gives its nodes more time to report if it was suspended for a minute", async () => {
    const server = await region(1);
    server.clock.freeze(60_000);
    await server.clock.pass(1_000);
    expect(statusOf(server, 1)).toBe("ready");
    expect(server.logged).toContain("this server was suspended, so its nodes get more time to report");
    await server.clock.pass(120_000);
    expect(statusOf(server, 1)).toBe("down");
  });

  test("notices a silent node even if it is suspended again and again", async () => {
    const server = await region(2);
    for (let pause = 0; pause < 12; pause++) {
      server.clock.freeze(1_500);
      await server.clock.pass(7_500);
      await server.nodes.heartbeat(sampleNode(2).id, "s", "ready");
    }
    expect([statusOf(server, 1), statusOf(server, 2)]).toEqual(["down", "ready"]);
  });

  test("leaves the evaluation to the next leader if it loses the leadership during a plan", async () => {
    const server = await region(1);
    server.plans = "held";
    run(server, "1");
    await server.clock.pass(0);
    server.leader.lead(false);
    server.lose();
    await server.clock.pass(0);
    expect(live(server, "1")).toBe(0);
    server.plans = "applied";
    server.leader.lead(true);
    await server.clock.pass(0);
    expect(live(server, "1")).toBe(1);
  });

  test("gives up an evaluation after three attempts, and tries the job again minutes later", async () => {
    const server = await region(1);
    server.plans = "refused";
    run(server, "1");
    await passAlive(server, 55_000);
    server.plans = "applied";
    await passAlive(server, 15_000);
    const evaluations = () =>
      server.store.evaluationsOf("default", "1").map(({ status, triggeredBy }) => [status, triggeredBy]);
    expect(evaluations()).toContainEqual(["failed", "job-register"]);
    expect(evaluations()).toContainEqual(["pending", "failed-follow-up"]);
    await passAlive(server, 7 * 60_000);
    expect(live(server, "1")).toBe(1);
  });

  test("schedules a job that waits for room as soon as another one ends", async () => {
    const server = await region(1);
    run(server, "1", 1, 3000);
    run(server, "2", 1, 3000);
    await server.clock.pass(0);
    expect([live(server, "1"), live(server, "2")]).toEqual([1, 0]);
    stop(server, "1");
    await server.clock.pass(1_000);
    expect([live(server, "1"), live(server, "2")]).toEqual([0, 1]);
  });

  test("keeps a single blocked evaluation, however often other jobs end without freeing enough room", async () => {
    const server = await region(1);
    run(server, "1", 1, 3000);
    run(server, "2", 1, 3000);
    for (let other = 100; other < 120; other++) {
      run(server, String(other), 1, 10);
      await server.clock.pass(100);
      stop(server, String(other));
      await server.clock.pass(100);
    }
    expect(statusesOf(server, "2")).toEqual(["blocked", "complete"]);
    stop(server, "1");
    await server.clock.pass(1_000);
    expect([live(server, "2"), ...statusesOf(server, "2")]).toEqual([1, "complete", "complete"]);
  });

  test("cancels an evaluation that waits for room when its job no longer needs it", async () => {
    const server = await region(1);
    run(server, "1", 1, 1_000_000);
    await server.clock.pass(1_000);
    stop(server, "1");
    await server.clock.pass(1_000);
    expect(statusesOf(server, "1")).toEqual(["canceled", "complete", "complete"]);
    expect(server.store.job("default", "1")?.status).toBe("dead");
  });

  test("does not schedule a job again if it is too large for every node", async () => {
    const server = await region(1);
    run(server, "1", 1, 3000);
    run(server, "2", 1, 1_000_000);
    await server.clock.pass(0);
    const known = server.store.evaluationsOf("default", "2").length;
    stop(server, "1");
    await server.clock.pass(1_000);
    expect(live(server, "1")).toBe(0);
    expect(server.store.evaluationsOf("default", "2").map(({ status }) => status)).toContain("blocked");
    expect(server.store.evaluationsOf("default", "2")).toHaveLength(known);
  });
});

describe("a leader writes only entries that the log accepts", () => {
  const largestEntry = ({ commands }: ManualLeader): number => {
    const context = { timeMs: 0, seed: 0, requestId: "" };
    return Math.max(...commands.map((command) => encodeCommand(command, context).length));
  };

  const registerMany = (server: ManualLeader, known: Partial<Job>): void => {
    for (let number = 100; number < 500; number++) {
      const job = sampleJob({ ...known, id: `${number}${"\u{6f22}".repeat(997)}` });
      void server.propose({ name: "jobRegister", payload: { ...registration, job, evaluation: null } });
    }
  };

  test("when many evaluations explain at length why a job has found no room", async () => {
    const server = await region(1);
    const constraints = [empty(Constraint, { lTarget: "${node.class}", rTarget: "x".repeat(4000), operand: "=" })];
    const taskGroups = Array.from({ length: 30 }, (_, at) => sampleGroup({ name: String(at), constraints }));
    for (let job = 1; job <= 20; job++) runGroups(server, String(job), taskGroups);
    await server.clock.pass(1_000);
    await server.nodes.register(sampleNode(2, { nodeClass: "other" }));
    await server.nodes.heartbeat(sampleNode(2).id, "s", "ready");
    await server.clock.pass(1_000);
    expect(largestEntry(server)).toBeLessThan(ENTRY_BYTES_MAX);
  });

  test("when a node comes or goes, and many system jobs with long ids must be evaluated", async () => {
    const server = await region(0);
    registerMany(server, { type: "system" });
    await join(server, 1);
    await passAlive(server, 30_000);
    const jobs = [...server.store.jobs.values()];
    const considered = () => jobs.filter(({ id }) => statusesOf(server, id).includes("complete")).length;
    expect([statusOf(server, 1), considered()]).toEqual(["ready", 400]);
    await server.clock.pass(120_000);
    expect(statusOf(server, 1)).toBe("down");
    expect(largestEntry(server)).toBeLessThan(ENTRY_BYTES_MAX);
  });

  test("when many jobs with long ids are removed as garbage", async () => {
    const server = await region(0);
    registerMany(server, { stop: true });
    expect(await server.leader.collectGarbage()).toMatchObject({ ok: true });
    expect(server.store.jobs.size).toBe(0);
    expect(largestEntry(server)).toBeLessThan(ENTRY_BYTES_MAX);
  });
});

test("a periodic job is launched at its times, even after the clock was wrong by years", async () => {
  const server = await region(0);
  const YEAR_MS = 365 * 24 * 3_600_000;
  server.clock.adjust(11 * YEAR_MS);
  const periodic = empty(PeriodicConfig, { enabled: true, specs: ["@hourly"] });
  const job = sampleJob({ id: "clock", type: "batch", periodic });
  void server.propose({ name: "jobRegister", payload: { ...registration, job, evaluation: null } });
  const launches = () => [...server.store.jobs.values()].length - 1;
  await server.clock.pass(2 * 3_600_000);
  expect(launches()).toBe(2);
  server.clock.adjust(-10 * YEAR_MS);
  await server.clock.pass(2 * 3_600_000);
  expect(launches()).toBe(4);
});

test("several workers never assign the same room twice, no matter how slow the log is", async () => {
  const server = await region(3, 4);
  server.plans = "held";
  for (let job = 1; job <= 8; job++) run(server, String(job), 2, 1500);
  for (let step = 0; step < 40; step++) {
    server.release();
    await server.clock.pass(0);
  }
  const { columns } = server.store.nodes;
  expect([0, 1, 2].map((slot) => columns.usedCpuMhz.get(slot))).toEqual([3000, 3000, 3000]);
});

describe("a node", () => {
  const reportOf = (id: string, clientStatus: ClientStatus = "running") =>
    packReport({
      id,
      clientStatus,
      clientDescription: "",
      taskStates: null,
      deploymentStatus: null,
      networkStatus: null,
    });

  test("cannot trigger evaluations by reporting on the allocations of other nodes", async () => {
    const server = await region(1);
    run(server, "1");
    await server.clock.pass(0);
    const [slot] = server.store.allocations.ofJob("default", "1") as [number];
    await join(server, 2);
    const reported = server.nodes.report(sampleNode(2).id, "s", [
      reportOf(server.store.allocations.idAt(slot), "failed"),
    ]);
    await server.clock.pass(100);
    expect(await reported).toMatchObject({ ok: true });
    expect(server.store.allocations.clientAt(slot)).toBe("pending");
    expect(server.store.evaluationsOf("default", "1")).toHaveLength(1);
  });

  test("receives its allocations, but not the changes that it reported itself", async () => {
    const server = await region(1);
    const batches: PushedChanges[] = [];
    const { id } = sampleNode(1);
    await server.nodes.watch(id, "s", (batch) => void batches.push(batch));
    run(server, "1", 2);
    await server.clock.pass(0);
    expect(batches.map(({ isFull, changed }) => [isFull, changed.length])).toEqual([
      [true, 0],
      [false, 2],
    ]);
    const reports = batches[1]?.changed.map(({ allocation }) => reportOf(allocation.id)) ?? [];
    const reported = server.nodes.report(id, "s", reports);
    await server.clock.pass(100);
    expect(await reported).toMatchObject({ ok: true });
    expect(batches).toHaveLength(2);
  });

  test("becomes ready again after missed heartbeats only when it has reported its allocations", async () => {
    const server = await region(1);
    await server.clock.pass(120_000);
    const { id } = sampleNode(1);
    // The heartbeat must be refused. If it were accepted, an idle node would see no reason to report, and would stay
    // down.
    expect(await server.nodes.heartbeat(id, "s", "ready")).toMatchObject({ ok: false, failure: { code: "conflict" } });
    expect(statusOf(server, 1)).toBe("down");
    const reported = server.nodes.report(id, "s", []);
    await server.clock.pass(100);
    await reported;
    await server.nodes.heartbeat(id, "s", "ready");
    expect(statusOf(server, 1)).toBe("ready");
  });

  test.each([
    ["ID", { id: "x" }],
    ["SchedulingEligibility", { schedulingEligibility: "" as never }],
    ["Name", { name: "" }],
  ])("is refused if its registration has no valid %s, and nothing is written", async (field, wrong) => {
    const server = await region(0);
    expect(await server.nodes.register(sampleNode(1, wrong))).toMatchObject({ ok: false, failure: { field } });
    expect(server.commands.map(({ name }) => name)).toEqual(["regionFound"]);
  });

  test("learns at its registration whether the region already knew it", async () => {
    const server = await region(0);
    const first = await server.nodes.register(sampleNode(1));
    const second = await server.nodes.register(sampleNode(1));
    expect([first, second]).toMatchObject([{ value: { known: false } }, { value: { known: true } }]);
    expect(server.store.regionId).not.toBe("");
  });
});

describe("a change of a node's status that overlaps with another write", () => {
  test("marks an allocation as lost that was placed on the node in the meantime", async () => {
    const server = await region(1);
    server.plans = "held";
    run(server, "1");
    await server.clock.pass(45_000);
    expect(server.commands.slice(-2).map(({ name }) => name)).toEqual(["planResult", "nodeStatusUpdate"]);
    server.plans = "applied";
    server.release();
    await server.clock.pass(1000);
    const { allocations } = server.store;
    expect(allocations.ofJob("default", "1").map((slot) => allocations.clientAt(slot))).toEqual(["lost"]);
  });

  test("marks an allocation as lost that was placed while the node was purged", async () => {
    const server = await region(1);
    server.plans = "held";
    run(server, "1");
    await server.clock.pass(1000);
    void server.nodeChanges.purge(sampleNode(1).id);
    await server.clock.pass(10);
    expect(server.commands.slice(-2).map(({ name }) => name)).toEqual(["planResult", "nodeDeregister"]);
    server.plans = "applied";
    server.release();
    await server.clock.pass(1000);
    const { allocations } = server.store;
    expect(allocations.ofJob("default", "1").map((slot) => allocations.clientAt(slot))).toEqual(["lost"]);
  });

  test("starts a system job that was registered in the meantime", async () => {
    const server = await region(1);
    await server.nodes.register(sampleNode(2));
    server.plans = "held";
    void server.nodes.heartbeat(sampleNode(2).id, "s", "ready");
    await server.clock.pass(10);
    server.plans = "applied";
    const [job, evaluation] = [sampleJob({ type: "system" }), sampleEvaluation({ type: "system" })];
    await server.propose({ name: "jobRegister", payload: { ...registration, job, evaluation } });
    await server.clock.pass(1000);
    expect(server.store.allocations.ofJob("default", "web")).toHaveLength(1);
    server.release();
    await server.clock.pass(1000);
    expect(server.store.allocations.ofJob("default", "web")).toHaveLength(2);
  });
});
