import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import type { DisconnectStrategy, Job, TaskGroup } from "#core/model";
import { disconnect, FragileRegion, onFirst, steps, taskReport } from "#test/models";

const SECOND_NS = 1_000_000_000;

const types = ["service", "batch", "system", "sysbatch"] as const;
const strategies = ["keep_original", "keep_replacement", "longest_running", "best_score"] as const;
const cells = types.flatMap((type) =>
  [true, false].flatMap((replace) => strategies.map((reconcile) => ({ type, replace, reconcile }))),
);

describe.each(cells)("a $type job with replace = $replace and reconcile = $reconcile", ({ type, ...known }) => {
  const isSystem = type === "system" || type === "sysbatch";
  const group = disconnect({ ...known, lostAfterNs: 300 * SECOND_NS });

  test("does not notice that its node is away for ten seconds", async () => {
    const region = await onFirst({ type }, group);
    const before = region.statuses();
    await region.away(1, 10);
    expect(region.statuses()).toEqual(before);
    expect(region.real()).toEqual([1, isSystem ? 1 : 0]);
  });

  test("has no duplicate after its node was away for a minute", async () => {
    const region = await onFirst({ type }, group);
    region.cut(1);
    await region.pass(60);
    expect(region.status(1)).toBe("disconnected");
    expect(region.statuses()[0]).toBe("1 run unknown");
    expect(region.real()).toEqual([1, isSystem || known.replace ? 1 : 0]);
    region.join(1);
    await region.pass(6);
    expect(region.status(1)).toBe("ready");
    const isMoved = !isSystem && known.replace && known.reconcile === "keep_replacement";
    expect(region.real()).toEqual(isSystem ? [1, 1] : isMoved ? [0, 1] : [1, 0]);
    expect(region.statuses()[0]).toBe(isMoved ? "1 stop complete" : "1 run running");
  });

  test("is lost with its node after ten minutes, and the node stops it when it returns", async () => {
    const region = await onFirst({ type }, group);
    region.cut(1);
    await region.pass(600);
    expect(region.status(1)).toBe("down");
    expect(region.statuses()[0]).toBe("1 stop lost");
    expect(region.statuses()[1]).toBe("2 run running");
    region.join(1);
    await region.pass(8);
    expect(region.real()).toEqual([isSystem ? 1 : 0, 1]);
  });
});

const cuts = [10, 60, 600].flatMap((seconds) =>
  (["service", "batch"] as const).flatMap((type) => [5, 45, 120].map((limit) => ({ type, seconds, limit }))),
);

test.each(cuts)(
  "a $type job with stop_on_client_after = $limit s never runs twice if its node is away for $seconds s",
  async ({ type, seconds, limit }) => {
    const region = await onFirst({ type }, disconnect({ stopOnClientAfterNs: limit * SECOND_NS }));
    const running = (): number => region.real().reduce((sum, each) => sum + each, 0);
    region.cut(1);
    for (let passed = 0; passed < seconds + 20; passed += 2) {
      if (passed === seconds) region.join(1);
      await region.pass(2);
      expect(running()).toBeLessThanOrEqual(1);
    }
    expect(running()).toBe(1);
    if (seconds < limit) expect(region.real()).toEqual([1, 0]);
  },
);

const waiting = (known: Partial<DisconnectStrategy> = {}): Partial<TaskGroup> =>
  disconnect({ lostAfterNs: 300 * SECOND_NS, ...known });

test("a plan says how many allocations become unknown, and how many reconnect", async () => {
  const region = await onFirst({}, waiting({ reconcile: "keep_original" }));
  await region.away(1, 60);
  const updates = region.store
    .evaluationsOf("default", "web")
    .map(({ planAnnotations }) => planAnnotations?.desiredTgUpdates?.["web"]);
  const sum = (name: "disconnect" | "reconnect"): number =>
    updates.reduce((total, update) => total + (update?.[name] ?? 0), 0);
  expect([sum("disconnect"), sum("reconnect")]).toEqual([1, 1]);
});

test("either the original or its replacement is stopped, even if the node is ready before it reports", async () => {
  for (const reconcile of ["keep_original", "keep_replacement"]) {
    const region = await onFirst({}, waiting({ reconcile }));
    region.areReportsLate = true;
    await region.away(1, 60);
    expect(region.real()).toEqual(reconcile === "keep_original" ? [1, 0] : [0, 1]);
  }
});

describe("an allocation whose node is away", () => {
  test("keeps its place if it has a better score than its replacement, and otherwise loses it", async () => {
    for (const busy of [1, 2]) {
      const region = await FragileRegion.of(2);
      await region.open(busy, true);
      await region.open(3 - busy, false);
      await region.run({ id: "other" }, { count: 5 });
      await region.open(1, true);
      await region.open(2, false);
      await region.run({ id: "web" }, waiting());
      await region.open(2, true);
      await region.away(1, 60);
      expect(region.real()).toEqual(busy === 1 ? [1, 0] : [0, 1]);
    }
  });

  test("is lost at once without lost_after, although others on the node wait", async () => {
    const region = await onFirst({}, waiting({ replace: false }));
    await region.open(2, false);
    await region.run({ id: "other" });
    await region.open(2, true);
    region.cut(1);
    await region.pass(60);
    expect([region.status(1), region.statuses(), region.statuses("other")]).toEqual([
      "disconnected",
      ["1 run unknown"],
      ["1 stop lost", "2 run running"],
    ]);
  });

  test("is lost at the stored time if the leader changes in the meantime", async () => {
    const region = await onFirst({}, waiting({ replace: false }));
    region.cut(1);
    await region.pass(100);
    expect(region.statuses()).toEqual(["1 run unknown"]);
    region.leader.lead(false);
    await region.pass(20);
    region.leader.lead(true);
    await region.pass(180);
    expect(region.statuses()).toEqual(["1 run unknown"]);
    await region.pass(60);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
    expect(region.status(1)).toBe("down");
  });

  test("is lost soon after a new leader takes over, if lost_after has already passed", async () => {
    const region = await onFirst({}, waiting({ replace: false }));
    region.cut(1);
    await region.pass(100);
    region.leader.lead(false);
    await region.pass(400);
    expect(region.statuses()).toEqual(["1 run unknown"]);
    region.leader.lead(true);
    await region.pass(4);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
  });

  test("with stop_on_client_after is replaced only when its node must have stopped it", async () => {
    const region = await onFirst({}, disconnect({ stopOnClientAfterNs: 120 * SECOND_NS }));
    region.cut(1);
    await region.pass(100);
    expect([region.status(1), region.statuses()]).toEqual(["down", ["1 run unknown"]]);
    await region.pass(80);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
  });

  test("continues when the node is back, if its replacement has found no room", async () => {
    const region = await onFirst({}, waiting({ reconcile: "keep_replacement" }));
    await region.open(2, false);
    await region.away(1, 60);
    expect(region.statuses()).toEqual(["1 run running"]);
    await region.open(2, true);
    await region.pass(10);
    expect(region.real()).toEqual([1, 0]);
  });

  test("takes its place again if its replacement has failed", async () => {
    const region = await onFirst({}, waiting({ reconcile: "keep_replacement" }));
    region.cut(1);
    await region.pass(60);
    region.end(2, "failed");
    await region.pass(2);
    region.join(1);
    await region.pass(8);
    expect(region.real()).toEqual([1, 0]);
  });

  test("stops when the node is back, if the job was stopped, reduced or changed", async () => {
    const changes: [string, Partial<Job>, Partial<TaskGroup>, readonly number[]][] = [
      ["stopped", { stop: true }, {}, [0, 0]],
      ["reduced", {}, { count: 0 }, [0, 0]],
      ["changed", { meta: { version: "2" } }, {}, [0, 1]],
    ];
    for (const [what, job, group, expected] of changes) {
      const region = await onFirst({}, waiting({ reconcile: "keep_original" }));
      region.cut(1);
      await region.pass(60);
      await region.run({ id: "web", ...job }, { ...waiting({ reconcile: "keep_original" }), ...group });
      region.join(1);
      await region.pass(8);
      expect([what, region.real()]).toEqual([what, expected]);
    }
  });
});

test.each([
  ["stopped", { stop: true }, ["1 stop lost"]],
  ["changed", { meta: { version: "2" } }, ["1 stop lost", "2 run running"]],
])("an allocation is lost if its job was %s just before its node went down", async (_, job, expected) => {
  const region = await onFirst({}, {});
  await region.open(1, false);
  region.cut(1);
  await region.run({ id: "web", ...job });
  expect(region.statuses()[0]).toBe("1 stop running");
  await region.pass(60);
  expect(region.statuses()).toEqual(expected);
  expect(region.store.summary("default", "web")?.summary?.["web"]).toMatchObject({ lost: 1 });
});

describe("work that a batch job has completed is not done again", () => {
  for (const where of [1, 2])
    test(where === 1 ? "by the replacement" : "by the original", async () => {
      const reconcile = where === 1 ? "keep_replacement" : "keep_original";
      const region = await onFirst({ type: "batch" }, waiting({ reconcile }));
      region.cut(1);
      await region.pass(60);
      expect(region.real()).toEqual([1, 1]);
      region.end(where, "complete");
      await region.pass(2);
      region.join(1);
      await region.pass(10);
      expect(region.real()).toEqual([0, 0]);
      expect(region.store.job("default", "web")?.status).toBe("dead");
    });
});

test("a rollout counts the replacement of a disconnected allocation, and not the original", async () => {
  const region = await onFirst({}, { ...waiting({ reconcile: "keep_original" }), ...steps(0), count: 2 });
  const counts = (): unknown => region.store.latestDeployment("default", "web")?.taskGroups?.["web"];
  region.cut(1);
  await region.pass(60);
  expect(counts()).toMatchObject({ desiredTotal: 2, placedAllocs: 2 });
  expect(region.store.latestDeployment("default", "web")?.status).toBe("successful");
});

describe("after any sequence of disconnections, every job has exactly as many instances as it should", () => {
  const seeds = Array.from({ length: 20 }, (_, at) => at + 1);
  test.each(seeds)("with seed %i", async (seed) => {
    const random = new Prng(seed);
    const pick = <T>(values: readonly T[]): T => values[random.below(values.length)] as T;
    const region = await FragileRegion.of(4);
    const type = pick(types);
    region.areReportsLate = pick([true, false]);
    const run = async (): Promise<number> => {
      const count = 1 + random.below(5);
      const lostAfterNs = pick([40, 300]) * SECOND_NS;
      const rules = waiting({ replace: pick([true, false]), reconcile: pick(strategies), lostAfterNs });
      const rollout = pick([{ update: null }, steps(0), steps(1)]);
      await region.run({ id: "web", type, meta: { step: pick(["1", "2"]) } }, { count, ...rules, ...rollout });
      return type === "system" || type === "sysbatch" ? region.machines.length : count;
    };
    let count = await run();
    for (let step = 0; step < 8; step++) {
      const number = 1 + random.below(4);
      if (random.below(4) === 0) count = await run();
      else if (region.machines[number - 1]?.isCut) region.join(number);
      else region.cut(number);
      await region.pass(pick([2, 20, 60, 120]));
    }
    for (const { number } of region.machines) region.join(number);
    await region.pass(120);
    const running = region.real().reduce((sum, each) => sum + each, 0);
    expect({ running, statuses: region.statuses() }).toMatchObject({ running: count });
  });
});

test.each(strategies)("an allocation that is down loses to one that works, even with %s", async (reconcile) => {
  for (const down of [0, 1]) {
    const region = await onFirst({}, waiting({ reconcile }));
    await region.pass(10);
    region.cut(1);
    await region.pass(60);
    const nodes = [taskReport(region.store, down, { main: { state: "pending", restarts: 1 } })];
    await region.propose({ name: "nodeReports", payload: { nodes, evaluations: [] } });
    region.join(1);
    await region.pass(6);
    expect(region.real()).toEqual(down === 0 ? [0, 1] : [1, 0]);
  }
});

test("an absent original is stopped as soon as its replacement has done the work", async () => {
  const region = await onFirst({ type: "batch" }, waiting({ reconcile: "keep_original" }));
  region.cut(1);
  await region.pass(60);
  region.end(2, "complete");
  await region.pass(6);
  expect(region.statuses()).toEqual(["1 stop lost", "2 run complete"]);
  region.join(1);
  await region.pass(8);
  expect(region.real()).toEqual([0, 0]);
});
