import { describe, expect, test } from "vitest";
import { clockOriginMs } from "#core/membership";
import { DisconnectStrategy, ReschedulePolicy, UpdateStrategy } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

/** A region with one node and a job whose instance is neither healthy nor unhealthy yet. */
async function region(clockAheadMs = 2 * DAY_MS, disconnect: DisconnectStrategy | null = null): Promise<ManualLeader> {
  const server = new ManualLeader();
  server.clock.adjust(clockAheadMs);
  server.leader.lead(true);
  await server.nodes.register(sampleNode(1));
  await pass(server, 0);
  const update = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 10 * MINUTE_MS * 1e6 });
  const reschedulePolicy = empty(ReschedulePolicy, { delayNs: 30e9, delayFunction: "constant", unlimited: true });
  const payload = {
    job: sampleJob({ taskGroups: [sampleGroup({ update, reschedulePolicy, disconnect })] }),
    evaluation: sampleEvaluation(),
    submission: null,
    enforceIndex: false,
    jobModifyIndex: 0,
    preserveCounts: false,
    preserveResources: false,
    trackedVersions: 6,
  };
  await server.propose({ name: "jobRegister", payload });
  await pass(server, 5_000);
  return server;
}

async function pass({ nodes, clock }: ManualLeader, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs <= ms; passedMs += 5_000) {
    await nodes.heartbeat(sampleNode(1).id, "s", "ready");
    await clock.pass(5_000);
  }
}

async function fail({ nodes, clock, store }: ManualLeader): Promise<void> {
  const [slot] = store.allocations.ofJob("default", "web") as [number];
  const rest = { clientDescription: "", taskStates: null, deploymentStatus: null, networkStatus: null };
  const report = packReport({ id: store.allocations.idAt(slot), clientStatus: "failed", ...rest });
  const reported = nodes.report(sampleNode(1).id, "s", [report]);
  await clock.pass(100);
  expect(await reported).toMatchObject({ ok: true });
}

/** Returns the slot of the allocation that has to leave. */
async function drainWithinFourMinutes(server: ManualLeader): Promise<number> {
  const spec = { deadlineNs: 4 * MINUTE_MS * 1e6, ignoreSystemJobs: false };
  const rest = { markEligible: false, meta: null, accessorId: "", evaluations: [], evaluatedIndex: 0 };
  await server.propose({ name: "nodeDrain", payload: { nodeId: sampleNode(1).id, spec, ...rest } });
  return server.store.allocations.ofJob("default", "web")[0] as number;
}

function electWithClockAhead({ leader, clock }: ManualLeader, aheadMs: number): void {
  const previousOriginMs = clockOriginMs(clock);
  leader.lead(false);
  clock.adjust(aheadMs);
  leader.lead(true, previousOriginMs);
}

const statusOf = ({ store }: ManualLeader) => store.latestDeployment("default", "web")?.status;
const clientStatusOf = ({ store: { allocations } }: ManualLeader) =>
  allocations.clientAt(allocations.ofJob("default", "web")[0] as number);

describe("after a change of the wall clock, a leader", () => {
  test("replaces an allocation after the usual delay, even if the clock was ahead when it failed", async () => {
    const server = await region();
    server.clock.adjust(DAY_MS);
    await fail(server);
    server.leader.lead(false);
    server.clock.adjust(-DAY_MS);
    server.leader.lead(true);
    await pass(server, MINUTE_MS);
    expect(server.store.allocations.ofJob("default", "web")).toHaveLength(2);
  });

  test.each([1, -1])("keeps the remaining time of a drain, as does the next leader (%i day)", async (days) => {
    const server = await region();
    const slot = await drainWithinFourMinutes(server);
    await pass(server, MINUTE_MS);
    server.clock.adjust(days * DAY_MS);
    await pass(server, MINUTE_MS);
    server.leader.lead(false);
    server.leader.lead(true);
    await pass(server, MINUTE_MS);
    expect(server.store.allocations.desiredAt(slot)).toBe("run");
    await pass(server, MINUTE_MS);
    expect(server.store.allocations.desiredAt(slot)).toBe("stop");
  });

  test.each([1, -1])("does not fail a rollout before its progress deadline (%i day)", async (days) => {
    const server = await region();
    await pass(server, 5 * MINUTE_MS);
    server.clock.adjust(days * DAY_MS);
    await pass(server, 4 * MINUTE_MS);
    expect(statusOf(server)).toBe("running");
    await pass(server, 10 * MINUTE_MS);
    expect(statusOf(server)).toBe("failed");
  });

  test("does not take a jump of less than a minute out of the time of a rollout", async () => {
    const server = await region();
    await pass(server, 9 * MINUTE_MS);
    server.clock.adjust(55_000);
    await pass(server, 10_000);
    expect(statusOf(server)).toBe("running");
  });

  test.each([1, -1])(
    "ends a drain in time if the previous leader was %i day ahead and corrected nothing",
    async (days) => {
      const server = await region();
      const slot = await drainWithinFourMinutes(server);
      server.leader.lead(false);
      server.leader.lead(true, clockOriginMs(server.clock) + days * DAY_MS);
      await pass(server, 3 * MINUTE_MS);
      expect(server.store.allocations.desiredAt(slot)).toBe("run");
      await pass(server, 2 * MINUTE_MS);
      expect(server.store.allocations.desiredAt(slot)).toBe("stop");
    },
  );

  test("does not fail a rollout early if its clock is ahead of the previous leader's", async () => {
    const server = await region();
    electWithClockAhead(server, DAY_MS);
    await pass(server, 9 * MINUTE_MS);
    expect(statusOf(server)).toBe("running");
    await pass(server, 2 * MINUTE_MS);
    expect(statusOf(server)).toBe("failed");
  });

  test("fails a rollout at its deadline, even if it began while the clock was ahead", async () => {
    const server = await region(3 * DAY_MS);
    server.leader.lead(false);
    server.clock.adjust(-DAY_MS);
    server.leader.lead(true);
    await pass(server, 11 * MINUTE_MS);
    expect(statusOf(server)).toBe("failed");
  });
});

describe.each([
  ["stop_on_client_after", { stopOnClientAfterNs: 2 * MINUTE_MS * 1e6 }],
  ["lost_after", { lostAfterNs: 2 * MINUTE_MS * 1e6, replace: false }],
])("an allocation that waits for its silent node because of %s", (_, rules) => {
  async function silentRegion(): Promise<ManualLeader> {
    const server = await region(2 * DAY_MS, empty(DisconnectStrategy, rules));
    await server.clock.pass(40_000);
    expect(clientStatusOf(server)).toBe("unknown");
    return server;
  }

  test.each([1, -1])("is lost neither early nor late if the clock jumps (%i day)", async (days) => {
    const server = await silentRegion();
    server.clock.adjust(days * DAY_MS);
    const evaluations = [sampleEvaluation({ id: "eeeeeeee-0000-4000-8000-000000000099" })];
    await server.propose({ name: "evaluationUpdate", payload: { evaluations } });
    await server.clock.pass(MINUTE_MS);
    expect(clientStatusOf(server)).toBe("unknown");
    await server.clock.pass(2 * MINUTE_MS);
    expect(clientStatusOf(server)).toBe("lost");
  });

  test("is not lost early if the clock of a new leader is ahead", async () => {
    const server = await silentRegion();
    electWithClockAhead(server, DAY_MS);
    await server.clock.pass(MINUTE_MS);
    expect(clientStatusOf(server)).toBe("unknown");
    await server.clock.pass(2 * MINUTE_MS);
    expect(clientStatusOf(server)).toBe("lost");
  });

  test("is lost in time if the clock of the previous leader was ahead, and the first correction fails", async () => {
    const server = await silentRegion();
    server.leader.lead(false);
    server.clock.adjust(-DAY_MS);
    server.plans = "refused";
    server.leader.lead(true);
    await server.clock.pass(1000);
    server.plans = "applied";
    await server.clock.pass(3 * MINUTE_MS);
    expect(clientStatusOf(server)).toBe("lost");
  });
});

describe("a new leader that finds a wait of stop_on_client_after", () => {
  /** A region that has no leader, and whose node has been down for about a minute of a wait of two. */
  async function leaderless(): Promise<ManualLeader> {
    const server = await region(2 * DAY_MS, empty(DisconnectStrategy, { stopOnClientAfterNs: 2 * MINUTE_MS * 1e6 }));
    await server.clock.pass(80_000);
    server.leader.lead(false);
    return server;
  }

  function restart({ witness, store }: ManualLeader): void {
    witness.loaded(new Store());
    witness.loaded(store);
  }

  async function statusAfter(server: ManualLeader, ms: number): Promise<string> {
    server.leader.lead(true);
    await server.clock.pass(ms);
    return clientStatusOf(server);
  }

  test.each(["was a follower", "has just started"])("begins it again if it %s and its clock is ahead", async (past) => {
    const server = await leaderless();
    server.clock.adjust(DAY_MS);
    if (past === "has just started") restart(server);
    expect(await statusAfter(server, 2 * MINUTE_MS)).toBe("unknown");
    expect(await statusAfter(server, 10_000)).toBe("lost");
  });

  test("continues it if its clock agrees with what it has witnessed, even after it has loaded a snapshot", async () => {
    const server = await leaderless();
    server.witness.loaded(server.store);
    expect(await statusAfter(server, 80_000)).toBe("lost");
  });

  test("ends it at once if it has witnessed a whole wait since its start, whatever its clock says", async () => {
    const server = await leaderless();
    server.clock.adjust(DAY_MS);
    restart(server);
    await server.clock.pass(130_000);
    expect(await statusAfter(server, 1000)).toBe("lost");
  });

  test("does not count an earlier silence of the same node", async () => {
    const server = await leaderless();
    await server.clock.pass(2 * MINUTE_MS);
    const payload = { nodeId: sampleNode(1).id, event: null, evaluations: [], evaluatedIndex: 0 };
    await server.propose({ name: "nodeStatusUpdate", payload: { ...payload, status: "down" } });
    server.clock.adjust(DAY_MS);
    expect(await statusAfter(server, MINUTE_MS)).toBe("unknown");
  });
});

test("a rollout does not fail at its progress deadline until nodes could report after a stall of the log", async () => {
  const server = await region(0);
  await pass(server, 9 * MINUTE_MS);
  server.writeWaitMs = 6000;
  await pass(server, 2 * MINUTE_MS);
  server.writeWaitMs = 0;
  await pass(server, 15_000);
  expect(statusOf(server)).toBe("running");
  await pass(server, 15_000);
  expect(statusOf(server)).toBe("failed");
});

test("the leader logs once that its log has stalled, and once that it works again", async () => {
  const server = await region(0);
  server.writeWaitMs = 6000;
  await pass(server, 2000);
  server.writeWaitMs = 0;
  await pass(server, 2000);
  expect(server.logged.filter((message) => message.includes("Raft log"))).toEqual([
    "the Raft log has not completed a write for 5 s, so all changes wait",
    "the Raft log completes writes again",
  ]);
});
