import { describe, expect, test, vi } from "vitest";
import { Prng } from "#core/base";
import { type Command, persist, restore, stateHash } from "#core/fsm";
import { defaultSchedulerConfiguration, HostVolume, type Job, type Node, VolumeRequest } from "#core/model";
import { checkPlan, planEntries } from "#core/pipeline";
import { empty } from "#core/schema";
import { UsageChanges } from "#core/store";
import { explainJob } from "#core/why";
import {
  regionBook,
  type RegionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleTask,
} from "#test/models";

const SINGLE = "single-node-single-writer";

function nodeWith(number: number, name: string, known: { readOnly?: boolean; id?: string } = {}): Node {
  return sampleNode(number, { hostVolumes: { [name]: { name, path: "/srv", readOnly: false, id: "", ...known } } });
}

function jobWith(id: string, request: Partial<VolumeRequest> = {}, count = 1, release = "1"): Job {
  const data = empty(VolumeRequest, { name: "data", type: "host", source: "data", ...request });
  const tasks = [sampleTask({ env: { release } })];
  return sampleJob({ id, taskGroups: [sampleGroup({ count, tasks, volumes: { data } })] });
}

/** Runs a job, and returns the name of the node of each instance. */
function run(book: RegionBook, job: Job): (string | undefined)[] {
  const { allocations, nodes } = book.store;
  book.register(job);
  book.run({ jobId: job.id });
  const names: (string | undefined)[] = [];
  for (const slot of book.slots(job.id).filter((each) => allocations.isLiveAt(each)))
    names[allocations.columns.nameIndex.get(slot)] = nodes.at(allocations.columns.node.get(slot))?.name;
  return names;
}

function why({ store }: RegionBook, id: string): string {
  const steps = explainJob(store, store.job("default", id) as Job, { group: undefined, node: undefined }, 0);
  for (;;) {
    const step = steps.next();
    if (step.done) return JSON.stringify(step.value).replaceAll('\\"', "'");
  }
}

function addVolume(
  book: RegionBook,
  number: number,
  known: Partial<HostVolume> = {},
  node: Partial<Node> = {},
): HostVolume {
  const [id, nodeId] = [sampleNode(100 + number).id, sampleNode(number).id];
  const requestedCapabilities = [{ accessMode: SINGLE, attachmentMode: "file-system" }];
  const volume = empty(HostVolume, { namespace: "default", id, name: "data", nodeId, requestedCapabilities, ...known });
  book.addNodes({ ...nodeWith(number, "data", { id }), ...node });
  for (const name of ["volumeReserve", "volumeConfirm"] as const)
    book.apply({ name, payload: { volume, evaluations: null } });
  return volume;
}

function eligibility(number: number, value: "eligible" | "ineligible"): Command {
  return {
    name: "nodeEligibility",
    payload: { nodeId: sampleNode(number).id, eligibility: value, evaluations: [], evaluatedIndex: 0 },
  };
}

describe("volumes from the configuration", () => {
  test("a job runs only where its volume is, and writes only where that is allowed", () => {
    const book = regionBook([sampleNode(1), nodeWith(2, "data", { readOnly: true })]);
    expect(run(book, jobWith("reader", { readOnly: true }, 2))).toEqual(["node-2", "node-2"]);
    expect(run(book, jobWith("writer"))).toEqual([]);
    expect(why(book, "writer")).toContain("host volume 'data' is missing");
    expect(why(book, "writer")).toContain("host volume 'data' is read-only");
  });

  test("a system job skips the nodes without the volume", () => {
    const book = regionBook([sampleNode(1), nodeWith(2, "data"), nodeWith(3, "data")]);
    run(book, { ...jobWith("web", { sticky: true }), type: "system" });
    expect(book.slots()).toHaveLength(2);
  });

  test("spreads and distinct properties do not visit every node for each instance of a per_alloc group", () => {
    const count = 200;
    const book = regionBook(Array.from({ length: count }, (_, at) => nodeWith(at + 1, `data[${at}]`)));
    const spreads = [{ attribute: "${node.datacenter}", weight: 50, spreadTarget: null }];
    const constraints = [{ lTarget: "${node.datacenter}", operand: "distinct_property", rTarget: "190" }];
    book.register({ ...jobWith("web", { perAlloc: true }, count), spreads, constraints });
    const lookups = vi.spyOn(book.store.nodes, "at");
    expect(book.decide().queued.get("web")).toBe(10);
    expect(lookups.mock.calls.length).toBeLessThan(40 * count);
  });

  test("with per_alloc, each instance runs on the node that has the volume with its index", () => {
    const book = regionBook([nodeWith(1, "data[2]"), nodeWith(2, "data[0]"), nodeWith(3, "data")]);
    expect(run(book, jobWith("web", { perAlloc: true }, 3))).toEqual(["node-2", undefined, "node-1"]);
    expect(why(book, "web")).toContain("host volume 'data[1]' is missing");
  });
});

describe("a single writer", () => {
  test("blocks other writers of any priority while it runs, but admits readers and its own next version", () => {
    const book = regionBook([nodeWith(1, "data")]);
    const preemptionConfig = { ...defaultSchedulerConfiguration().preemptionConfig, serviceSchedulerEnabled: true };
    const configuration = { ...defaultSchedulerConfiguration(), preemptionConfig };
    book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
    expect(run(book, jobWith("first", { accessMode: SINGLE }, 2))).toEqual(["node-1"]);
    expect(run(book, { ...jobWith("second"), priority: 100 })).toEqual([]);
    expect(why(book, "second")).toContain("free after job first stops");
    expect(run(book, jobWith("reader", { readOnly: true }))).toEqual(["node-1"]);
    run(book, jobWith("first", { accessMode: SINGLE }, 1, "2"));
    expect(book.slots("first")).toHaveLength(2);
    book.report("failed", book.slots("first"));
    expect(run(book, jobWith("second"))).toEqual(["node-1"]);
  });

  test("is enforced by the plan check against both committed and in-flight plans", () => {
    const book = regionBook([nodeWith(1, "data")], [jobWith("one", { accessMode: SINGLE }), jobWith("two")]);
    const [inFlight, late] = [new UsageChanges(book.store.nodes), book.decide({ jobId: "two" })];
    expect(checkPlan(book.store, late, inFlight).refused.size).toBe(0);
    for (const { node, usage } of checkPlan(book.store, book.decide({ jobId: "one" })).taken)
      inFlight.take(node, usage);
    expect([...checkPlan(book.store, late, inFlight).refused.values()]).toEqual(["single-writer host volume"]);
    book.run({ jobId: "one" });
    expect(checkPlan(book.store, late).refused.size).toBe(1);
  });
});

describe("dynamic volumes", () => {
  test("a job needs one of the volume's access modes", () => {
    const book = regionBook();
    addVolume(book, 1);
    expect(run(book, jobWith("web"))).toEqual([]);
    expect(why(book, "web")).toContain(`allows only ${SINGLE}`);
  });

  test("the plan check refuses a volume whose deletion has begun", () => {
    const book = regionBook([], [jobWith("web", { accessMode: SINGLE })]);
    const [volume, decision] = [addVolume(book, 1), book.decide()];
    book.apply({ name: "volumeRetire", payload: volume });
    expect([...checkPlan(book.store, decision).refused.values()]).toEqual(["missing compatible host volumes"]);
  });

  test("a volume outlives its node, unless the node's configuration says otherwise", () => {
    const book = regionBook();
    for (const { nodeId } of [addVolume(book, 1), addVolume(book, 2, {}, { gcVolumesOnNodeGc: true })])
      book.apply({ name: "nodeDeregister", payload: { nodeId, evaluations: [], evaluatedIndex: 0 } });
    expect([...book.store.volumes.rows.values()]).toMatchObject([{ nodeId: sampleNode(1).id, state: "unavailable" }]);
  });
});

describe("sticky volumes", () => {
  const sticky = (count: number, release?: string): Job =>
    jobWith("web", { sticky: true, accessMode: SINGLE }, count, release);

  test("each instance returns to its own volume", () => {
    const book = regionBook();
    for (let number = 1; number <= 12; number++) addVolume(book, number);
    const first = run(book, sticky(4));
    expect(new Set(first).size).toBe(4);
    expect(run(book, sticky(4, "2"))).toEqual(first);
    run(book, sticky(0));
    expect(run(book, sticky(4))).toEqual(first);
    expect(book.slots()).toHaveLength(12);
  });

  test("a second instance is told to get a volume, and not to delete the claim of the first", () => {
    const book = regionBook();
    addVolume(book, 1);
    run(book, sticky(1));
    run(book, sticky(2));
    const explained = why(book, "web");
    expect([explained.includes("a volume of its own"), explained.includes("claim delete")]).toEqual([true, false]);
  });

  test("an instance waits for its node until its volume is deleted", () => {
    const book = regionBook();
    const volume = addVolume(book, 1);
    run(book, sticky(1));
    run(book, sticky(0));
    addVolume(book, 2);
    book.apply(eligibility(1, "ineligible"));
    expect(run(book, sticky(1))).toEqual([]);
    expect(why(book, "web")).toContain("instance 0 has claimed sticky host volume 'data' on node 00000001");
    book.apply({ name: "volumeRemove", payload: volume });
    expect(run(book, sticky(1))).toEqual(["node-2"]);
  });

  test("a volume is not claimed if it is deleted after a plan is checked and before the plan is applied", () => {
    const book = regionBook([], [sticky(1)]);
    const volume = addVolume(book, 1);
    const decision = book.decide();
    const parts = { evaluation: sampleEvaluation(), decision, accepted: decision.placed };
    book.apply({ name: "volumeRemove", payload: volume });
    for (const payload of planEntries(book.store, parts, new Prng(1))) book.apply({ name: "planResult", payload });
    expect(book.slots()).toHaveLength(1);
    expect(book.store.volumes.claimsOfJob("default", "web")).toEqual([]);
  });

  test("a snapshot keeps volumes, claims and writers", () => {
    const book = regionBook();
    const { nodeId } = addVolume(book, 1);
    run(book, sticky(1));
    using state = persist(book.store);
    const restored = restore(state);
    if (!restored.ok) throw new Error(restored.failure.message);
    const { volumes, nodes } = restored.value;
    expect(stateHash(restored.value)).toBe(stateHash(book.store));
    expect(volumes.named(nodeId, "data")?.state).toBe("ready");
    expect(volumes.claimsOn(nodeId, "data")).toHaveLength(1);
    expect(nodes.volumeUses.get(nodes.slotOf(nodeId) as number, { name: "data", access: "exclusive" })).toBe(1);
  });
});
