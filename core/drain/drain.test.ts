import { describe, expect, test } from "vitest";
import {
  defaultSchedulerConfiguration,
  hasEnded,
  type Job,
  MigrateStrategy,
  Resources,
  type TaskGroup,
  TaskState,
} from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const SECOND_NS = 1_000_000_000;

/** A region whose nodes start and stop allocations within a second. New allocations are healthy after ten seconds. */
class DrainRegion extends ManualLeader {
  readonly #sinceMs = new Map<string, number>();
  readonly #verdicts = new Map<string, boolean>();
  readonly #numbers: readonly number[];
  /** The states of the main tasks, by the slots of their allocations. */
  readonly tasks = new Map<number, TaskState>();
  isHealthy = true;

  private constructor(nodes: number) {
    super();
    this.#numbers = Array.from({ length: nodes }, (_, at) => at + 1);
  }

  static async of(nodes: number): Promise<DrainRegion> {
    const region = new DrainRegion(nodes);
    region.leader.lead(true);
    for (const number of region.#numbers) {
      await region.nodes.register(sampleNode(number));
      await region.nodes.heartbeat(sampleNode(number).id, "s", "ready");
    }
    return region;
  }

  async run(job: Partial<Job>, group: Partial<TaskGroup> = {}): Promise<void> {
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const complete = sampleJob({ taskGroups: [sampleGroup({ update: null, ...group })], ...job });
    const evaluation = sampleEvaluation({
      id: `eeeeeeee-0000-4000-8000-${String(this.commands.length).padStart(12, "0")}`,
      jobId: complete.id,
      type: complete.type,
    });
    await this.propose({
      name: "jobRegister",
      payload: { ...options, job: complete, evaluation, submission: null, trackedVersions: 6 },
    });
  }

  async pass(seconds: number): Promise<this> {
    for (let left = seconds; left > 0; left--) {
      await this.clock.pass(1000);
      for (const number of this.#numbers) await this.#live(number);
    }
    return this;
  }

  async drain(deadlineSeconds: number, known: { ignoreSystemJobs?: boolean } = {}): Promise<void> {
    const drainSpec = { deadlineNs: deadlineSeconds * SECOND_NS, ignoreSystemJobs: false, ...known };
    const asked = { nodeId: "", drainSpec, markEligible: false, meta: { reason: "new disk" } };
    expect(await this.nodeChanges.drain(sampleNode(1).id, asked, "token:test")).toMatchObject({ ok: true });
  }

  /** Returns the number of live allocations of a job on each node. */
  on(jobId: string): readonly number[] {
    const { allocations, nodes } = this.store;
    const live = allocations.ofJob("default", jobId).filter((slot) => allocations.isLiveAt(slot));
    const ids = live.map((slot) => nodes.idAt(allocations.columns.node.get(slot)));
    return this.#numbers.map((number) => ids.filter((id) => id === sampleNode(number).id).length);
  }

  get drained() {
    return this.store.nodes.get(sampleNode(1).id)?.lastDrain?.status;
  }

  async #live(number: number): Promise<void> {
    const { id } = sampleNode(number);
    await this.nodes.heartbeat(id, "s", "ready");
    const { allocations, nodes } = this.store;
    for (const slot of allocations.ofNode(nodes.slotOf(id))) {
      const allocId = allocations.idAt(slot);
      if (hasEnded(allocations.clientAt(slot))) continue;
      const isWanted = allocations.desiredAt(slot) === "run";
      const sinceMs = this.#sinceMs.get(allocId) ?? this.clock.nowMs();
      this.#sinceMs.set(allocId, sinceMs);
      if (this.clock.nowMs() - sinceMs >= 10_000 && !this.#verdicts.has(allocId))
        this.#verdicts.set(allocId, this.isHealthy);
      const healthy = this.#verdicts.get(allocId) ?? null;
      const deploymentStatus = { healthy, timestampMs: 0, canary: false, modifyIndex: 0 };
      const clientStatus = isWanted ? "running" : "complete";
      const main = this.tasks.get(slot);
      const known = { id: allocId, clientDescription: "", taskStates: main ? { main } : null, networkStatus: null };
      void this.nodes.report(id, "s", [packReport({ ...known, clientStatus, deploymentStatus })]);
    }
    await this.clock.pass(60);
  }
}

const migrate = (maxParallel: number): Partial<TaskGroup> => ({
  migrate: empty(MigrateStrategy, { maxParallel, healthCheck: "checks", healthyDeadlineNs: 300 * SECOND_NS }),
});

/** Runs all instances of a service on the first of two nodes, and then makes the second node eligible too. */
async function crowded(count: number, maxParallel: number): Promise<DrainRegion> {
  const region = await DrainRegion.of(2);
  await region.nodeChanges.setEligibility(sampleNode(2).id, "ineligible");
  await region.run({ id: "web" }, { count, ...migrate(maxParallel) });
  await region.pass(12);
  await region.nodeChanges.setEligibility(sampleNode(2).id, "eligible");
  await region.pass(1);
  expect(region.on("web")).toEqual([count, 0]);
  return region;
}

describe("a drain", () => {
  test("moves max_parallel allocations of a service, and more once their replacements are healthy", async () => {
    const region = await crowded(4, 2);
    await region.drain(3600);
    await region.pass(2);
    expect(region.on("web")).toEqual([2, 2]);
    await region.pass(7);
    expect(region.on("web")).toEqual([2, 2]);
    await region.pass(6);
    expect(region.on("web")).toEqual([0, 4]);
    await region.pass(2);
    expect(region.drained).toBe("complete");
    expect(region.store.nodes.get(sampleNode(1).id)).toMatchObject({
      drainStrategy: null,
      schedulingEligibility: "ineligible",
      lastDrain: { meta: { reason: "new disk" } },
    });
  });

  test("waits while replacements are not healthy, and moves everything at its deadline", async () => {
    const region = await crowded(3, 1);
    region.isHealthy = false;
    await region.drain(60);
    await region.pass(50);
    expect(region.on("web")).toEqual([2, 1]);
    await region.pass(14);
    expect(region.on("web")).toEqual([0, 3]);
  });

  test("continues under a new leader", async () => {
    const region = await crowded(2, 1);
    await region.drain(3600);
    await region.pass(2);
    expect(region.on("web")).toEqual([1, 1]);
    region.leader.lead(false);
    await region.pass(12);
    expect(region.on("web")).toEqual([1, 1]);
    region.leader.lead(true);
    await region.pass(4);
    expect(region.on("web")).toEqual([0, 2]);
  });

  test("lets batch jobs finish until the deadline, and stops system jobs last", async () => {
    const region = await DrainRegion.of(1);
    await region.run({ id: "report", type: "batch" });
    await region.run({ id: "logs", type: "system" });
    await region.pass(12);
    await region.drain(60);
    await region.pass(50);
    expect([region.on("report"), region.on("logs")]).toEqual([[1], [1]]);
    await region.pass(14);
    expect([region.on("report"), region.on("logs")]).toEqual([[0], [0]]);
    expect(region.drained).toBe("complete");
  });

  test("gives batch jobs time to report their end if the deadline has passed while there was no leader", async () => {
    const region = await DrainRegion.of(1);
    await region.run({ id: "report", type: "batch" });
    await region.pass(2);
    await region.drain(10);
    region.leader.lead(false);
    await region.clock.pass(60_000);
    region.leader.lead(true);
    await region.pass(20);
    expect(region.on("report")).toEqual([1]);
    await region.pass(20);
    expect(region.on("report")).toEqual([0]);
  });

  test("is complete although system jobs run, if it ignores them", async () => {
    const region = await DrainRegion.of(1);
    await region.run({ id: "logs", type: "system" });
    await region.pass(12);
    await region.drain(0, { ignoreSystemJobs: true });
    await region.pass(2);
    expect(region.drained).toBe("complete");
    expect(region.on("logs")).toEqual([1]);
  });

  test("moves everything at once if its deadline is negative", async () => {
    const region = await crowded(3, 1);
    await region.drain(-1);
    await region.pass(2);
    expect(region.on("web")).toEqual([0, 3]);
  });

  test("preempts an allocation of lower priority, which comes back when there is room again", async () => {
    const region = await DrainRegion.of(2);
    const known = defaultSchedulerConfiguration();
    const preemptionConfig = { ...known.preemptionConfig, serviceSchedulerEnabled: true };
    const configuration = { ...known, preemptionConfig };
    await region.propose({
      name: "schedulerConfigure",
      payload: { configuration, enforceIndex: false, checkIndex: 0 },
    });
    await region.nodeChanges.setEligibility(sampleNode(2).id, "ineligible");
    const large = { count: 1, tasks: [sampleTask({ resources: empty(Resources, { cpu: 3000, memoryMb: 10 }) })] };
    await region.run({ id: "web", priority: 80 }, { ...large, ...migrate(1) });
    await region.pass(12);
    await region.nodeChanges.setEligibility(sampleNode(2).id, "eligible");
    await region.run({ id: "low", priority: 20 }, large);
    await region.pass(2);
    expect([region.on("web"), region.on("low")]).toEqual([
      [1, 0],
      [0, 1],
    ]);
    await region.drain(3600);
    await region.pass(4);
    expect([region.on("web"), region.on("low"), region.drained]).toEqual([[0, 1], [0, 0], "complete"]);
    await region.nodeChanges.setEligibility(sampleNode(1).id, "eligible");
    await region.pass(2);
    expect(region.on("low")).toEqual([1, 0]);
  });

  test.each([
    ["they have ended", "dead", 2],
    ["its deadline", "running", 60],
  ] as const)("waits for the remaining tasks of a failed allocation until %s", async (_, lastState, seconds) => {
    const region = await DrainRegion.of(1);
    await region.run({ id: "report", type: "batch" });
    await region.pass(2);
    const fail = (state: TaskState["state"]): void => {
      const taskStates = { cleanup: empty(TaskState, { state }) };
      const known = { id: region.store.allocations.idAt(0), clientDescription: "", networkStatus: null };
      const report = packReport({ ...known, clientStatus: "failed", taskStates, deploymentStatus: null });
      void region.nodes.report(sampleNode(1).id, "s", [report]);
    };
    fail("running");
    await region.drain(60);
    await region.pass(10);
    expect(region.drained).toBe("draining");
    fail(lastState);
    await region.pass(seconds);
    expect(region.drained).toBe("complete");
  });

  test("can be canceled, and allocations that have not moved yet stay on the node", async () => {
    const region = await crowded(2, 1);
    await region.drain(3600);
    await region.pass(2);
    const ended = { nodeId: "", drainSpec: null, markEligible: true, meta: null };
    await region.nodeChanges.drain(sampleNode(1).id, ended, "token:test");
    await region.pass(20);
    expect(region.on("web")).toEqual([1, 1]);
    expect(region.drained).toBe("canceled");
    expect(region.store.nodes.get(sampleNode(1).id)?.schedulingEligibility).toBe("eligible");
  });

  test("refuses to make a draining node eligible, and refuses a deadline beyond the last possible date", async () => {
    const region = await crowded(2, 1);
    await region.drain(3600);
    const { id } = sampleNode(1);
    expect(await region.nodeChanges.setEligibility(id, "eligible")).toMatchObject({ ok: false });
    const drainSpec = { deadlineNs: 9e18, ignoreSystemJobs: false };
    const asked = { nodeId: "", drainSpec, markEligible: false, meta: null };
    expect(await region.nodeChanges.drain(id, asked, "token:test")).toMatchObject({ ok: false });
  });
});

describe("a drain of a service whose tasks restart", () => {
  const crashed = empty(TaskState, { state: "pending", restarts: 1 });

  test("keeps the only working instance until the other one is back", async () => {
    const region = await crowded(2, 1);
    await region.drain(3600);
    await region.pass(3);
    region.tasks.set(2, crashed);
    expect((await region.pass(20)).on("web")).toEqual([1, 1]);
    region.tasks.set(2, { ...crashed, state: "running" });
    expect((await region.pass(3)).on("web")).toEqual([0, 2]);
  });

  test("moves the instances that are down first, at the usual pace", async () => {
    const region = await crowded(3, 1);
    region.tasks.set(1, crashed).set(2, crashed);
    await region.pass(1);
    await region.drain(3600);
    await region.pass(3);
    expect([0, 1, 2].map((slot) => region.store.allocations.isLiveAt(slot))).toEqual([true, false, true]);
    expect((await region.pass(30)).on("web")).toEqual([0, 3]);
  });
});
