import { expect, onTestFinished, test, vi } from "vitest";
import { orThrow } from "#core/base";
import { type Job, JobSubmission, ParameterizedJobConfig } from "#core/model";
import { empty } from "#core/schema";
import {
  AdmissionPolicies,
  JobChecker,
  JobComparer,
  type JobLimits,
  JobParser,
  Jobs,
  PolicyEvaluator,
  type Submitter,
} from "#server/jobs";
import { ManualLeader, sampleJob } from "#test/models";

const task = { Name: "web", Driver: "raw_exec", Config: { command: "/bin/true" } };
const minimalJob = { ID: "web", Name: "web", Datacenters: ["*"], TaskGroups: [{ Name: "web", Tasks: [task] }] };
const submitter: Submitter = {
  requester: { kind: "unchecked", name: "", roles: [], policies: [], isManagement: true },
  overridesIn: () => ({ ok: true, value: false }),
  onVerdict: () => {},
};

function jobsOf(region: ManualLeader, more: Partial<JobLimits> = {}, bytesMax = Infinity): Jobs {
  const limits = { countMax: 50_000, priorityMax: 100, priorityDefault: 50, ...more };
  const timers = region.clock;
  return new Jobs({
    store: () => region.store,
    propose: (command) => region.propose(command),
    clock: region.clock,
    random: region.random,
    nextTurn: () => Promise.resolve(),
    parser: new JobParser({ timers }),
    checker: new JobChecker(timers),
    comparer: new JobComparer(timers),
    policies: new AdmissionPolicies(
      { store: () => region.store, propose: (command) => region.propose(command) },
      new PolicyEvaluator(timers),
    ),
    maxSourceBytes: 10,
    trackedVersions: 6,
    limits,
    jobBytesMax: () => bytesMax,
  });
}

test("the source of a job is measured in bytes and dropped with a warning if it is too large", async () => {
  const jobs = jobsOf(new ManualLeader());
  const warnings = async (source: string): Promise<readonly string[] | undefined> => {
    const registered = await jobs.register({
      job: sampleJob(),
      submitter,
      warnings: [],
      submission: empty(JobSubmission, { source }),
      enforceIndex: false,
      jobModifyIndex: 0,
      preserveCounts: false,
      preserveResources: false,
      evalPriority: 0,
    });
    return registered.ok ? registered.value.warnings : undefined;
  };
  expect(await warnings("ééééé")).toEqual([]);
  expect(await warnings("éééééé")).toEqual(["job source size of 12 B exceeds maximum of 10 B and will be discarded"]);
});

test("a request cannot make a job the child of another", async () => {
  const region = new ManualLeader();
  const jobs = jobsOf(region);
  const posing = { ...minimalJob, ParentID: "cron", Dispatched: true, DispatchIdempotencyToken: "token" };
  const admit = async (sent: object) => {
    const context = { region: "global", namespace: undefined, team: "" };
    const admitted = await jobs.admit(sent, context, JSON.stringify({ Job: sent }));
    return admitted.ok ? admitted.value.job : admitted.failure;
  };
  const origin = { parentId: "", dispatched: false, dispatchIdempotencyToken: "" };
  expect(await admit(posing)).toMatchObject(origin);
  const meta = { text: "x".repeat(60_000) };
  expect(await admit({ ...posing, Meta: meta })).toMatchObject(origin);
});

const many = (length: number): object[] => Array.from({ length }, () => ({}));

test.each([
  ["an inherited value", { Update: { MaxParallel: 1, HealthCheck: "a".repeat(24_000) }, TaskGroups: many(200) }],
  ["a name", { Name: "a".repeat(24_000), TaskGroups: [{ Name: "web", Services: [{ Name: "${JOB}".repeat(200) }] }] }],
])("a short job that multiplies %s is checked in another process, and its errors are cut off", async (_, fields) => {
  const checks = vi.spyOn(JobChecker.prototype, "check");
  onTestFinished(() => checks.mockRestore());
  const [sent, context] = [
    { ...minimalJob, ...fields },
    { region: "global", namespace: undefined, team: "" },
  ];
  const answer = await jobsOf(new ManualLeader()).validate(sent, context, JSON.stringify({ Job: sent }), submitter, []);
  expect(answer.ok && answer.value.error.slice(0, 100)).toContain("occurred");
  expect(JSON.stringify(answer).length).toBeLessThan(500_000);
  expect(checks).toHaveBeenCalledOnce();
});

test("a namespace that has used its share of the memory gets no new jobs until it purges some", async () => {
  const region = new ManualLeader();
  const jobs = jobsOf(region, {}, 1_000_000);
  const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
  const register = (job: Job) =>
    jobs.register({ ...options, job, submitter, warnings: [], submission: null, evalPriority: 0 });
  const parent = sampleJob({ type: "batch", parameterizedJob: empty(ParameterizedJobConfig) });
  await register({ ...parent, meta: { text: "x".repeat(100_000) } });
  const request = { namespace: "default", jobId: "web", payload: null, meta: null, priority: 0, idPrefix: "" };
  const dispatch = (idempotencyToken: string) => jobs.dispatch({ ...request, submitter, idempotencyToken });
  const children: string[] = [];
  for (const token of ["a", "b", "c", "d"]) children.push(orThrow(await dispatch(token)).jobId);
  const refused = { failure: { code: "too_many", message: expect.stringContaining('namespace "default"') } };
  expect([await dispatch("e"), await register(sampleJob({ id: "new" }))]).toMatchObject([refused, refused]);
  expect([(await dispatch("a")).ok, (await register(parent)).ok]).toEqual([true, true]);
  expect(region.store.jobSizes.hasRoom("other", "job", 1_000_000)).toBe(true);
  const jobId = children[0] as string;
  await jobs.deregister({ namespace: "default", jobId, purge: true, evalPriority: 0, noShutdownDelay: false });
  expect((await dispatch("e")).ok).toBe(true);
});

test("evaluations and scaling events count towards the share of a namespace", async () => {
  const scaling = { namespace: "default", jobId: "web", group: "web", count: null, message: "", error: false };
  const meta = { list: Array.from({ length: 100 }, () => ({})) };
  for (const write of [
    (jobs: Jobs) => jobs.evaluate("default", "web"),
    (jobs: Jobs) => jobs.scale({ ...scaling, meta, jobModifyIndex: 0, submitter }),
  ]) {
    const region = new ManualLeader();
    region.store.putJob(sampleJob());
    const jobs = jobsOf(region, {}, 50_000);
    const accepted: boolean[] = [];
    for (let count = 0; count < 100; count++) accepted.push((await write(jobs)).ok);
    expect([accepted[0], accepted.at(-1)]).toEqual([true, false]);
  }
});
