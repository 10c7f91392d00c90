import { expect, onTestFinished, test } from "vitest";
import { defaultSettings } from "#core/autoscaler";
import { err, type Logger, ok, Prng } from "#core/base";
import type { Command } from "#core/fsm";
import { AdmissionPolicy, type Job, ScalingPolicy, type TaskGroup, UpdateStrategy } from "#core/model";
import { findGarbage } from "#core/pipeline";
import { empty } from "#core/schema";
import { Autoscaler, type AutoscalerPorts } from "#server/autoscaler";
import { AdmissionPolicies, Jobs, PolicyEvaluator } from "#server/jobs";
import { ManualTime } from "#test/clients";
import { attachQuota, logBook, putQuota, regionBook, sampleNode, sizedJob } from "#test/models";
import { until } from "#test/support";
import { situationOf } from "./situation.ts";

type JobsPorts = ConstructorParameters<typeof Jobs>[0];

const wanted = { source: "prometheus", query: "wanted", strategy: { "pass-through": {} } };
const busy = { query: "avg_cpu-allocated", strategy: { "target-value": { target: 50 } } };

function jobWith(check: object, more: object = {}, group: Partial<TaskGroup> = {}, cpu = 100): Job {
  const policy = { cooldown: "1m", ...more, check: { load: check } } as ScalingPolicy["policy"];
  const scaling = empty(ScalingPolicy, {
    id: "p",
    enabled: true,
    max: 9,
    target: { Job: "web", Group: "web" },
    policy,
  });
  return sizedJob(2, { cpu }, {}, { scaling, ...group });
}

/** Runs an autoscaler over a real state machine and scheduler, with a manual clock and scripted measurements. */
class Region {
  readonly clock = new ManualTime();
  readonly book = regionBook([sampleNode(1), sampleNode(2)], [], logBook(this.clock));
  readonly askedNodes: string[] = [];
  /** The answer of Prometheus. If it is negative, Prometheus is away. */
  wanted = 2;
  /** The processor that each allocation uses. */
  usedMhz = 50;
  silentAllocation = "";
  writes = 0;
  evaluations = 0;
  #autoscaler: Autoscaler | undefined;
  readonly #jobs: Jobs;

  constructor(job: Job) {
    const { book, clock } = this;
    const propose: JobsPorts["propose"] = async (command) => {
      this.writes++;
      const { outcome } = this.apply(command);
      return outcome.ok ? ok({ index: book.store.lastIndex, outcome: outcome.value }) : outcome;
    };
    const state = { store: () => book.store, propose, clock, random: new Prng(1), trackedVersions: 6 };
    const evaluator = new PolicyEvaluator(new ManualTime());
    onTestFinished(() => evaluator.close());
    const policies = new AdmissionPolicies(state, evaluator);
    this.#jobs = new Jobs({ ...state, policies, limits: { countMax: 100 } } as unknown as JobsPorts);
    book.register(job);
    this.place();
    this.elect();
  }

  get status() {
    const { store } = this.book;
    return this.#autoscaler?.statusOf(store, [...store.scalingPolicies.values()][0]!);
  }

  apply(command: Command) {
    const applied = this.book.apply(command);
    this.#autoscaler?.changed(applied.changes);
    return applied;
  }

  place(): void {
    const { book } = this;
    book.run();
    const live = book.slots().filter((slot) => book.store.allocations.isLiveAt(slot));
    book.report("running", live);
  }

  async after(seconds: number) {
    await this.clock.pass(seconds * 1000);
    return this.status;
  }

  elect(): void {
    const logger: Logger = { log: (level, message) => expect(level, message).not.toBe("error"), child: () => logger };
    this.#autoscaler?.stop();
    this.#autoscaler = new Autoscaler({
      store: this.book.store,
      settings: { ...defaultSettings, sources: [{ name: "prometheus", namespaces: ["*"] }] },
      scale: (request) => this.#jobs.scale(request),
      askPrometheus: async () => (this.wanted < 0 ? err("unavailable", "it is away") : ok([[this.wanted]])),
      askNode: this.#askNode,
      clock: this.clock,
      timers: this.clock,
      random: new Prng(1),
      logger,
      metrics: { count: () => void this.evaluations++ },
    });
  }

  readonly #askNode: AutoscalerPorts["askNode"] = async (nodeId, ids) => {
    this.askedNodes.push(nodeId);
    const atMs = this.clock.monotonicMs();
    const counters = { runs: "", atMs, coreMhz: 1000, cpuSeconds: (atMs * this.usedMhz) / 1e6, memoryBytes: 0 };
    return ok(ids.filter((id) => id !== this.silentAllocation).map((allocId) => ({ ...counters, allocId })));
  };
}

const reason = (text: string): unknown => expect.stringContaining(text);

test("a new leader keeps the cooldown and the decisions, and evaluations alone write nothing", async () => {
  const region = new Region(jobWith(wanted));
  expect(await region.after(600)).toMatchObject({ count: 2, state: "steady" });
  expect(region.writes).toBe(0);
  region.wanted = 4;
  await region.after(10);
  region.elect();
  region.wanted = 6;
  const events = [{ count: 4, previousCount: 2, message: 'check "load" measured 4 and asks for 4' }];
  expect(await region.after(45)).toMatchObject({ count: 4, state: "waiting", reason: reason("cooldown"), events });
  expect(await region.after(25)).toMatchObject({ count: 6 });
  expect(region.writes).toBe(2);
});

test("a change that was dated by a clock that ran ahead does not prolong the cooldown", async () => {
  const region = new Region(jobWith(wanted));
  region.wanted = 4;
  expect(await region.after(20)).toMatchObject({ count: 4 });
  const { store } = region.book;
  const job = store.job("default", "web") as Job;
  const sinceScaledMs = (backMs: number) =>
    situationOf(store, job, job.taskGroups?.[0] as TaskGroup, region.clock.nowMs() - backMs).sinceScaledMs;
  expect([sinceScaledMs(30_000), sinceScaledMs(7_200_000)]).toEqual([0, Infinity]);
});

test("an outage and a dry run change nothing, and each is recorded once", async () => {
  const region = new Region(jobWith(wanted, { target: { "nomad-target": { "dry-run": "true" } } }));
  region.wanted = -1;
  expect(await region.after(600)).toMatchObject({ count: 2, state: "error", events: [{ error: true }] });
  region.wanted = 5;
  const events = [{ count: null, message: reason("would scale from 2 to 5") }, { error: true }];
  expect(await region.after(600)).toMatchObject({ count: 2, state: "dry-run", events });
});

test.each([
  [{}, { count: 3, state: "external" }],
  [{ autoscaler: "builtin" }, { count: 2, state: "steady" }],
])("the region yields to another autoscaler for a day, unless the policy insists: %j", async (policy, status) => {
  const region = new Region(jobWith(wanted, policy));
  const event = { message: "", error: false, meta: { nomad_policy_id: "p" }, evaluation: null, trackedVersions: 6 };
  const target = { namespace: "default", jobId: "web", group: "web", jobModifyIndex: 0 };
  region.apply({ name: "jobScale", payload: { ...target, ...event, count: 3 } });
  expect(await region.after(300)).toMatchObject(status);
  region.clock.adjust(24 * 3_600_000);
  expect(await region.after(300)).toMatchObject({ count: 2 });
});

test("usage takes one request for each node of the group, and a silent allocation prevents shrinking", async () => {
  const region = new Region(jobWith(busy));
  const { allocations } = region.book.store;
  region.usedMhz = 100;
  expect(await region.after(30)).toMatchObject({ count: 4 });
  region.usedMhz = 10;
  region.place();
  region.silentAllocation = allocations.idAt(region.book.slots()[0]!);
  expect(await region.after(300)).toMatchObject({ count: 4, reason: reason("not been measured") });
  region.askedNodes.length = 0;
  await region.after(10);
  expect(region.askedNodes).toEqual([...new Set(region.askedNodes)]);
  region.silentAllocation = "";
  expect(await region.after(90)).toMatchObject({ count: 1 });
});

test("a group grows only as far as its quota allows", async () => {
  const region = new Region(jobWith(wanted));
  for (const command of [putQuota({ cpu: 550 }), attachQuota()]) region.apply(command);
  region.wanted = 8;
  expect(await region.after(200)).toMatchObject({ count: 5, state: "limited", reason: reason("quota") });
});

test("an admission policy can refuse a change", async () => {
  const region = new Region(jobWith(wanted));
  const policy = `rule "by-hand" {\nrequire = "caller.Kind != 'autoscaler'"\nmessage = "Ask first."\n}`;
  const payload = empty(AdmissionPolicy, { name: "strict", policy, enforcementLevel: "soft-mandatory" });
  region.apply({ name: "admissionPolicyPut", payload });
  region.wanted = 3;
  await region.after(10);
  await until("the refusal", () => region.status?.state === "refused");
  expect(region.status).toMatchObject({ count: 2, reason: reason("Ask first.") });
});

test("nothing is scaled during a canary, after it has failed, or in a stopped job", async () => {
  const region = new Region(jobWith(wanted));
  const { store } = region.book;
  region.book.register(jobWith(wanted, {}, { update: empty(UpdateStrategy, { maxParallel: 1, canary: 1 }) }, 200));
  region.place();
  region.wanted = 5;
  expect(await region.after(200)).toMatchObject({ count: 2, reason: "a deployment of the job is active" });
  store.putDeployment({ ...store.latestDeployment("default", "web")!, status: "failed" });
  expect(await region.after(200)).toMatchObject({ count: 2, reason: reason("has failed") });
  const stop = { namespace: "default", jobId: "web", purge: false, noShutdownDelay: false };
  region.apply({ name: "jobDeregister", payload: { ...stop, evaluation: null, trackedVersions: 6 } });
  await region.clock.pass(200_000);
  expect(region.writes).toBe(0);
});

test("a job that was scaled to zero is not collected as garbage", async () => {
  const region = new Region(jobWith(wanted));
  const { store } = region.book;
  region.wanted = 0;
  expect(await region.after(80)).toMatchObject({ count: 0 });
  region.place();
  for (const evaluation of store.evaluationsOf("default", "web"))
    region.apply({ name: "evaluationUpdate", payload: { evaluations: [{ ...evaluation, status: "complete" }] } });
  region.book.report("complete", region.book.slots());
  expect(store.job("default", "web")?.status).toBe("dead");
  const rules = { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
  const search = findGarbage(store, rules, Infinity);
  let step = search.next();
  while (!step.done) step = search.next();
  expect(step.value.jobs).toEqual([]);
});

test("a job with thousands of policies causes few writes and evaluations", async () => {
  const job = jobWith({ strategy: { "fixed-value": { value: 1 } } }, { evaluation_interval: "1s", cooldown: "0s" });
  const [group] = job.taskGroups as [TaskGroup];
  const taskGroups = Array.from({ length: 2000 }, (_, at) => ({ ...group, name: `g${at}`, count: 0 }));
  const region = new Region({ ...job, type: "batch", taskGroups });
  await region.after(3);
  expect(region.writes).toBeGreaterThan(1);
  expect(region.writes).toBeLessThan(5);
  expect(region.evaluations).toBeLessThan(4500);
});

test("the events of a large job do not make its namespace pause", async () => {
  const job = jobWith(
    { strategy: { "fixed-value": { value: 1 } } },
    { target: { "nomad-target": { "dry-run": "true" } } },
  );
  const [group] = job.taskGroups as [TaskGroup];
  const region = new Region({
    ...job,
    taskGroups: Array.from({ length: 200 }, (_, at) => ({ ...group, name: `g${at}`, count: 0 })),
  });
  await region.after(11);
  expect(region.writes).toBe(200);
});
