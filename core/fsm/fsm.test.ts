import { describe, expect, test } from "vitest";
import { concatBytes, Prng } from "#core/base";
import { encodeEntry, persist, restore, stateHash } from "#core/fsm";
import {
  JobSubmission,
  NodeReservedResources,
  ParameterizedJobConfig,
  PeriodicConfig,
  ScalingPolicy,
} from "#core/model";
import { planEntries } from "#core/pipeline";
import { empty } from "#core/schema";
import { jobOf, type Store } from "#core/store";
import {
  applyAll,
  type LogBook,
  logBook,
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
} from "#test/models";

const registration = {
  submission: null,
  enforceIndex: false,
  jobModifyIndex: 0,
  preserveCounts: false,
  preserveResources: false,
  trackedVersions: 6,
};

function register(book: LogBook, known = {}, extra = {}) {
  return book.apply({
    name: "jobRegister",
    payload: { ...registration, job: sampleJob(known), evaluation: sampleEvaluation(), ...extra },
  });
}

/** Creates a region with one node and one registered job, which has an allocation. */
function placed(): RegionBook {
  const book = regionBook([sampleNode(1)], [sampleJob()]);
  book.run();
  return book;
}

describe("a job", () => {
  test("keeps its version when it is registered unchanged, and gets a new one when it changes", () => {
    const book = logBook();
    register(book);
    register(book);
    expect(book.store.job("default", "web")).toMatchObject({ version: 0, createIndex: 1, jobModifyIndex: 1 });
    register(book, { priority: 60 });
    expect(book.store.job("default", "web")).toMatchObject({ version: 1, createIndex: 1, jobModifyIndex: 3 });
    expect(book.store.versionsOf("default", "web").map((job) => job.version)).toEqual([1, 0]);
  });

  test("is refused when the expected job modify index does not match", () => {
    const book = logBook();
    const outcomeOf = (jobModifyIndex: number) => register(book, {}, { enforceIndex: true, jobModifyIndex }).outcome;
    expect(outcomeOf(7)).toMatchObject({ failure: { message: "Enforcing job modify index 7: job does not exist" } });
    expect(outcomeOf(0)).toMatchObject({ ok: true });
    expect(outcomeOf(0)).toMatchObject({ failure: { message: "Enforcing job modify index 0: job already exists" } });
    expect(outcomeOf(99)).toMatchObject({
      failure: { message: "Enforcing job modify index 99: job exists with conflicting job modify index: 2" },
    });
  });

  test("has the time of its registration, whatever time the client sent", () => {
    const book = logBook();
    register(book, { submitTimeMs: 12 });
    expect(book.store.job("default", "web")?.submitTimeMs).toBe(1_700_000_000_000);
  });

  test("keeps its six newest versions and those that allocations still run", () => {
    const book = placed();
    for (let priority = 1; priority <= 9; priority++) register(book, { priority });
    expect(book.store.versionsOf("default", "web").map((job) => job.version)).toEqual([9, 8, 7, 6, 5, 4, 0]);
  });

  test("is first pending, then running with an allocation, and dead when everything has ended", () => {
    const book = regionBook([sampleNode(1)]);
    const statusNow = () => book.store.job("default", "web")?.status;
    register(book);
    expect(statusNow()).toBe("pending");
    book.run();
    expect(statusNow()).toBe("running");
    book.apply({ name: "evaluationUpdate", payload: { evaluations: [sampleEvaluation({ status: "complete" })] } });
    book.report("complete", book.slots());
    expect(statusNow()).toBe("dead");
    expect(book.store.summary("default", "web")?.summary?.["web"]).toMatchObject({
      starting: 0,
      running: 0,
      complete: 1,
    });
  });

  test("keeps its counts when the registration asks for that", () => {
    const book = logBook();
    register(book, { taskGroups: [sampleGroup({ count: 5 })] });
    register(book, { priority: 70, taskGroups: [sampleGroup({ count: 1 })] }, { preserveCounts: true });
    expect(book.store.job("default", "web")?.taskGroups?.[0]?.count).toBe(5);
  });

  test("stays unchanged when its scaling policy comes with another id", () => {
    const book = logBook();
    const policyOf = (id: string) => [sampleGroup({ scaling: empty(ScalingPolicy, { id, max: 3 }) })];
    register(book, { taskGroups: policyOf("first") });
    register(book, { taskGroups: policyOf("second") });
    const job = book.store.job("default", "web");
    expect([job?.version, job?.taskGroups?.[0]?.scaling?.id]).toEqual([0, "first"]);
  });

  test("gets a new version and an event for each change of a count, and the newest 20 events are kept", () => {
    const book = logBook();
    register(book, { taskGroups: [sampleGroup({ scaling: empty(ScalingPolicy, { min: 1, max: 30 }) })] });
    const scale = (count: number) => {
      const rest = { message: "", error: false, meta: null, jobModifyIndex: 0, trackedVersions: 6 };
      const evaluation = sampleEvaluation({ triggeredBy: "job-scaling" });
      const payload = { ...rest, namespace: "default", jobId: "web", group: "web", count, evaluation };
      return book.apply({ name: "jobScale", payload }).outcome;
    };
    for (let count = 2; count <= 30; count++) expect(scale(count).ok).toBe(true);
    expect(scale(31)).toMatchObject({ failure: { code: "bad_request", field: "Count" } });
    const job = book.store.job("default", "web");
    expect([job?.version, job?.taskGroups?.[0]?.count]).toEqual([29, 30]);
    const events = book.store.scalingEventsOf("default", "web")?.groups?.["web"] ?? [];
    expect(events.map(({ count }) => count)).toEqual(Array.from({ length: 20 }, (_, at) => 30 - at));
    expect(events[0]).toMatchObject({ previousCount: 29, evalId: sampleEvaluation().id });
  });

  test("keeps fewer scaling events if they are large, so that a snapshot can contain them", () => {
    const book = logBook();
    register(book, { taskGroups: ["one", "two"].map((name) => sampleGroup({ name })) });
    const rest = { error: false, meta: null, jobModifyIndex: 0, trackedVersions: 6, count: null, evaluation: null };
    for (let at = 0; at < 6; at++) {
      const payload = { ...rest, namespace: "default", jobId: "web", message: String(at).repeat(1_000_000) };
      book.apply({ name: "jobScale", payload: { ...payload, group: at % 2 === 0 ? "one" : "two" } });
    }
    const groups = book.store.scalingEventsOf("default", "web")?.groups ?? {};
    const kept = Object.entries(groups).map(([name, events]) => [name, ...(events ?? []).map((e) => e.message[0])]);
    expect(kept).toEqual([
      ["one", "4", "2"],
      ["two", "5", "3"],
    ]);
  });

  test("keeps its current version if the configuration asks for no versions", () => {
    const book = logBook();
    register(book, {}, { trackedVersions: 0 });
    register(book, { priority: 70 }, { trackedVersions: 0 });
    expect(book.store.versionsOf("default", "web").map((job) => job.version)).toEqual([1]);
  });

  test("keeps only its newest versions and their sources when it is stopped again and again", () => {
    const book = logBook();
    register(book, {}, { submission: empty(JobSubmission, { source: "job" }) });
    const payload = { namespace: "default", jobId: "web", purge: false, evaluation: null, noShutdownDelay: false };
    for (let stop = 0; stop < 10; stop++)
      book.apply({ name: "jobDeregister", payload: { ...payload, trackedVersions: 6 } });
    expect(book.store.versionsOf("default", "web").map((job) => job.version)).toEqual([10, 9, 8, 7, 6, 5]);
    expect(book.store.submissions.size).toBe(6);
  });

  test("leaves nothing behind when it is purged", () => {
    const book = logBook();
    register(book, {}, { submission: empty(JobSubmission, { source: "job" }) });
    expect(book.store.submission("default", "web", 0)?.source).toBe("job");
    book.apply({
      name: "jobDeregister",
      payload: {
        namespace: "default",
        jobId: "web",
        purge: true,
        evaluation: null,
        noShutdownDelay: false,
        trackedVersions: 6,
      },
    });
    expect([
      book.store.job("default", "web"),
      book.store.summary("default", "web"),
      book.store.submission("default", "web", 0),
    ]).toEqual([undefined, undefined, undefined]);
  });
});

describe("a parameterized job", () => {
  const parameterizedJob = empty(ParameterizedJobConfig, { metaRequired: ["to"], metaOptional: ["cc"] });
  const request = { namespace: "default", jobId: "mail", payload: null, priority: 0, evaluationId: "e" };

  function mail(): LogBook {
    const book = logBook();
    register(book, { id: "mail", type: "batch", parameterizedJob, meta: { from: "me" } }, { evaluation: null });
    return book;
  }

  function dispatch(book: LogBook, suffix: string, known: object) {
    const payload = { ...request, suffix, meta: { to: "ada" }, idempotencyToken: "", ...known };
    return book.apply({ name: "jobDispatch", payload }).outcome;
  }

  test("creates a job for each dispatch, but only one for each idempotency token", () => {
    const book = mail();
    expect(dispatch(book, "1", {})).toMatchObject({ value: { child: { id: "mail/dispatch-1" } } });
    const again = { idempotencyToken: "once" };
    expect(dispatch(book, "2", again)).toMatchObject({ value: { child: { id: "mail/dispatch-2" } } });
    const restored = restore(persist(book.store));
    expect(restored.ok && restored.value.dispatchedJob("default", "mail", "once")?.id).toBe("mail/dispatch-2");
    expect(dispatch(book, "3", again)).toMatchObject({ value: { child: { id: "mail/dispatch-2" } } });
    expect(book.store.job("default", "mail/dispatch-1")?.meta).toEqual({ from: "me", to: "ada" });
    expect(book.store.summary("default", "mail")?.children).toEqual({ pending: 2, running: 0, dead: 0 });
  });

  test("shares its groups with the dispatched jobs, even in a snapshot and after a restore", () => {
    const book = logBook();
    const taskGroups = [sampleGroup({ meta: { text: "x".repeat(100_000) } })];
    register(book, { id: "mail", type: "batch", parameterizedJob, taskGroups }, { evaluation: null });
    for (let at = 0; at < 20; at++) dispatch(book, String(at), {});
    expect(concatBytes([...persist(book.store)]).length).toBeLessThan(200_000);
    const restored = restore(persist(book.store));
    if (!restored.ok) throw new Error(restored.failure.message);
    const jobs = [...restored.value.jobs.values()];
    expect([jobs.length, new Set(jobs.map((job) => job.taskGroups)).size]).toEqual([21, 1]);
    expect(stateHash(restored.value)).toBe(stateHash(book.store));
  });

  test.each([
    [{ meta: { cc: "eve" } }, "Dispatch did not provide required meta keys: [to]"],
    [{ meta: { to: "ada", x: "", b: "" } }, "Dispatch request included unpermitted metadata keys: [b x]"],
    [{ payload: new Uint8Array(16_385) }, "Payload exceeds maximum size; 16385 > 16384"],
    [{ jobId: "web" }, "parameterized job not found"],
  ])("refuses a dispatch with %j", (known, message) => {
    expect(dispatch(mail(), "1", known)).toMatchObject({ failure: { message } });
  });
});

test("the change set contains every row that an entry changed, and each table remembers the index of its last change", () => {
  const book = logBook();
  const { changes } = register(book);
  expect(changes.rows.map((change) => `${change.table} ${change.id} ${change.kind}`)).toEqual([
    "jobs web upsert",
    "job_versions web upsert",
    "job_summaries web upsert",
    "evals eeeeeeee-0000-4000-8000-000000000001 upsert",
  ]);
  expect([book.store.tableIndex("jobs"), book.store.tableIndex("nodes")]).toEqual([1, 0]);
});

describe("an allocation", () => {
  const network = { mode: "host", device: "", cidr: "", ip: "", hostname: "", mBits: 0, dns: null, cni: null };
  const port = { label: "http", value: 8080, to: 0, hostNetwork: "default", ignoreCollision: false };
  const withPort = sampleGroup({ networks: [{ ...network, dynamicPorts: null, reservedPorts: [port] }] });

  test("uses resources of its node while it is live, and frees them once", () => {
    const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [withPort] })]);
    const { nodes } = book.store;
    const slot = nodes.slotOf(sampleNode(1).id) as number;
    const { usedCpuMhz, usedMemoryMib, usedDiskMib } = nodes.columns;
    const sums = () => [
      ...[usedCpuMhz, usedMemoryMib, usedDiskMib].map((column) => column.get(slot)),
      nodes.countBlockingPorts(slot, { hostIp: "", value: 8080 }) > 0,
    ];
    book.run();
    expect(sums()).toEqual([100, 128, 300, true]);
    book.report("failed", book.slots());
    expect(sums()).toEqual([0, 0, 0, false]);
    book.register(sampleJob({ stop: true }));
    book.run();
    expect(sums()).toEqual([0, 0, 0, false]);
  });

  test("accepts reports only from the node on which it was placed", () => {
    const book = placed();
    book.addNodes(sampleNode(2));
    const [slot] = book.slots() as [number];
    const report = {
      id: book.store.allocations.idAt(slot),
      isHealthy: null,
      details: new Uint8Array(0),
      services: null,
    };
    const reports = [{ ...report, clientStatus: "failed" as const }];
    const reportFrom = (nodeId: string) =>
      book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId, reports }], evaluations: [] } });
    reportFrom(sampleNode(2).id);
    expect(book.store.allocations.clientAt(slot)).toBe("pending");
    reportFrom(sampleNode(1).id);
    expect(book.store.allocations.clientAt(slot)).toBe("failed");
  });

  test("keeps the version of its job after the job was purged and registered again", () => {
    const book = placed();
    const payload = {
      namespace: "default",
      jobId: "web",
      purge: true,
      evaluation: null,
      noShutdownDelay: false,
      trackedVersions: 6,
    };
    book.apply({ name: "jobDeregister", payload });
    book.register(sampleJob({ priority: 70 }));
    const [slot] = book.slots() as [number];
    expect(jobOf(book.store, slot)).toMatchObject({ version: 0, priority: 50 });
  });

  test("is refused if its node went down in the meantime, and the evaluation stays open", () => {
    const book = regionBook([sampleNode(1)], [sampleJob()]);
    const evaluation = sampleEvaluation();
    book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
    const decision = book.decide();
    const [plan] = planEntries(book.store, { evaluation, decision, accepted: decision.placed }, new Prng(1));
    const node = { nodeId: sampleNode(1).id, status: "down", event: null, evaluations: [] } as const;
    book.apply({ name: "nodeStatusUpdate", payload: { ...node, evaluatedIndex: 0 } });
    const evaluations = [{ ...evaluation, status: "complete" as const }];
    const applied = book.apply({ name: "planResult", payload: { ...plan!, evaluations } });
    expect(applied.outcome).toEqual({ ok: true, value: { refusedPlacements: 1 } });
    expect(book.store.evaluations.get(evaluation.id)?.status).toBe("pending");
  });
});

describe("the state machine", () => {
  test("refuses an entry that it cannot decode, and continues to run", () => {
    const book = placed();
    const context = { type: 5, version: 1, flags: 0, timeMs: 1, seed: 1, requestId: "" };
    const broken = encodeEntry(context, (writer) => writer.text("not a node"));
    expect(book.machine.apply(99, broken).outcome).toMatchObject({ ok: false, failure: { code: "corrupt" } });
    expect(book.machine.apply(100, new Uint8Array([7, 7])).outcome).toMatchObject({ failure: { code: "corrupt" } });
  });

  test("refuses a node whose id is not a UUID", () => {
    const node = sampleNode(1, { id: "../../etc" });
    const applied = logBook().apply({ name: "nodeRegister", payload: { node, evaluations: [] } });
    expect(applied.outcome).toMatchObject({ failure: { field: "ID" } });
  });

  test("accepts a node that reserves the same ports a hundred thousand times", () => {
    const networks = { reservedHostPorts: `${"1-65535,".repeat(100_000)}22` };
    const node = sampleNode(1, { reservedResources: empty(NodeReservedResources, { networks }) });
    const book = regionBook([node], []);
    const slot = book.store.nodes.slotOf(node.id) as number;
    const isReserved = (value: number) => book.store.nodes.isPortReserved(slot, { hostIp: "", value });
    expect([1, 22, 65_535].map(isReserved)).toEqual([true, true, true]);
  });
});

describe("a snapshot", () => {
  const fileOf = (store: Store): Uint8Array => concatBytes([...persist(store)]);

  function usedRegion(): RegionBook {
    const book = regionBook(
      [1, 2, 3].map((number) => sampleNode(number)),
      [
        sampleJob({ taskGroups: [sampleGroup({ count: 5 })] }),
        sampleJob({ id: "purged" }),
        sampleJob({ id: "clock", periodic: empty(PeriodicConfig, { enabled: true, specs: ["@daily"] }) }),
      ],
    );
    book.run();
    book.run({ jobId: "purged" });
    book.report("running", book.slots().slice(0, 3));
    book.report("failed", book.slots().slice(3));
    const payload = {
      namespace: "default",
      jobId: "purged",
      purge: true,
      evaluation: null,
      noShutdownDelay: false,
      trackedVersions: 6,
    };
    book.apply({ name: "jobDeregister", payload });
    return book;
  }

  test("restores the same state as a replay of the log", () => {
    const book = usedRegion();
    const restored = restore([fileOf(book.store)]);
    if (!restored.ok) throw new Error(restored.failure.message);
    expect(stateHash(restored.value)).toBe(stateHash(book.store));
    expect(stateHash(applyAll(book.entries))).toBe(stateHash(book.store));
    expect(fileOf(restored.value)).toEqual(fileOf(book.store));
  });

  test("can be read in pieces of any length", () => {
    const file = fileOf(usedRegion().store);
    const pieces = Array.from({ length: Math.ceil(file.length / 7) }, (_, at) => file.subarray(at * 7, at * 7 + 7));
    expect(restore(pieces).ok).toBe(true);
  });

  test("contains the state at the time when it was taken, no matter what changes before it is written", () => {
    const book = usedRegion();
    const before = fileOf(book.store);
    const taken = persist(book.store);
    book.register(sampleJob({ stop: true }));
    book.run();
    const ids = book.slots("purged").map((slot) => book.store.allocations.idAt(slot));
    book.report("complete", book.slots("purged"));
    book.apply({
      name: "reap",
      payload: { allocationIds: ids, evaluationIds: [], jobs: [], nodeIds: [], deploymentIds: [] },
    });
    book.register(sampleJob({ id: "later" }));
    book.run({ jobId: "later" });
    expect(concatBytes([...taken])).toEqual(before);
    taken[Symbol.dispose]();
  });

  test("is refused if any of its bytes is damaged", () => {
    const book = logBook();
    register(book);
    const file = fileOf(book.store);
    for (let at = 0; at < file.length; at++) {
      const damaged = file.slice();
      damaged[at] = (damaged[at] as number) ^ 0x40;
      const result = restore([damaged]);
      expect(result.ok ? "accepted" : result.failure.code, `byte ${at}`).toBe("corrupt");
    }
  });
});

describe("a version of a job", () => {
  const at = { namespace: "default", jobId: "web" };
  const tag = (book: LogBook, name: string, extra = {}) =>
    book.apply({
      name: "jobVersionTagging",
      payload: { ...at, name, description: "", version: 0, latest: false, remove: false, trackedVersions: 6, ...extra },
    }).outcome;
  const tagsOf = (book: LogBook) =>
    book.store.versionsOf("default", "web").map((job) => `${job.version} ${job.versionTag?.name ?? "-"}`);

  test("is kept while it has a tag, and no other version can get the same tag", () => {
    const book = logBook();
    register(book);
    expect(tag(book, "golden", { description: "the first" })).toMatchObject({ ok: true });
    for (let priority = 1; priority <= 7; priority++) register(book, { priority });
    expect(tagsOf(book)).toEqual(["7 -", "6 -", "5 -", "4 -", "3 -", "2 -", "0 golden"]);
    expect(book.store.jobVersion("default", "web", 0)?.versionTag).toMatchObject({ description: "the first" });
    expect(tag(book, "golden", { latest: true })).toMatchObject({
      failure: { message: 'tag "golden" already exists on a different version of job "web"' },
    });
    expect(tag(book, "newest", { latest: true })).toMatchObject({ ok: true });
    expect(book.store.job("default", "web")?.versionTag?.name).toBe("newest");
    expect(tag(book, "golden", { remove: true })).toMatchObject({ ok: true });
    expect(tagsOf(book)).toEqual(["7 newest", "6 -", "5 -", "4 -", "3 -", "2 -"]);
    expect(tag(book, "golden", { remove: true })).toMatchObject({
      failure: { message: 'tag "golden" not found on job "web"' },
    });
  });

  test("does not pass its tag on to the next version, whether an update or a stop creates it", () => {
    const book = logBook();
    register(book);
    tag(book, "golden");
    register(book, { priority: 60, versionTag: { name: "golden", description: "", taggedTimeMs: 1 } });
    tag(book, "second", { version: 1 });
    book.apply({
      name: "jobDeregister",
      payload: { ...at, purge: false, evaluation: null, noShutdownDelay: false, trackedVersions: 6 },
    });
    expect(tagsOf(book)).toEqual(["2 -", "1 second", "0 golden"]);
  });

  test("is marked stable without becoming the current version", () => {
    const book = logBook();
    const mark = (version: number) =>
      book.apply({ name: "jobStability", payload: { ...at, version, stable: true } }).outcome;
    register(book);
    register(book, { priority: 60 });
    expect(mark(0)).toMatchObject({ ok: true });
    expect(book.store.job("default", "web")).toMatchObject({ version: 1, stable: false });
    expect(mark(1)).toMatchObject({ ok: true });
    expect(book.store.job("default", "web")).toMatchObject({ version: 1, stable: true });
    expect(mark(9)).toMatchObject({
      failure: { message: 'job "web" in namespace "default" at version 9 not found' },
    });
  });

  test("has the same source after the job is stopped", () => {
    const book = logBook();
    register(book, {}, { submission: empty(JobSubmission, { source: "text", format: "hcl2" }) });
    book.apply({
      name: "jobDeregister",
      payload: { ...at, purge: false, evaluation: null, noShutdownDelay: false, trackedVersions: 6 },
    });
    expect(book.store.submission("default", "web", 1)).toMatchObject({ source: "text", version: 1 });
  });
});
