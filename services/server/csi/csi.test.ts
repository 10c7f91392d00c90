import { describe, expect, test } from "vitest";
import { concatBytes, err, type Logger, ok, orThrow, Prng, type Result } from "#core/base";
import { Drainer } from "#core/drain";
import {
  outsideFactsOf,
  persist,
  persistForBackup,
  restore,
  restoredAt,
  restoreFinishName,
  stateHash,
} from "#core/fsm";
import {
  type CSIControllerInfo,
  CSIInfo,
  type CSINodeInfo,
  CSIVolume,
  type Job,
  type Node,
  TaskCSIPluginConfig,
  VolumeRequest,
} from "#core/model";
import { checkPlan, findGarbage, roomGainOf } from "#core/pipeline";
import { CsiAnswer, type CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import { csiPluginSummary } from "#core/store";
import { ManualTime } from "#test/clients";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { Csi } from "./csi.ts";

const quiet: Logger = { log: () => undefined, child: () => quiet };
const modes = ["single-node-writer", "multi-node-single-writer", "multi-node-multi-writer"];

function pluginNode(number: number, { attaches = true, maxVolumes = 0, healthy = true } = {}): Node {
  const nodeInfo = {
    id: `n${number}`,
    maxVolumes,
    accessibleTopology: { segments: { zone: `z${number}`, os: "linux" } },
  } as unknown as CSINodeInfo;
  const controllerInfo = { supportsAttachDetach: true, supportsCreateDelete: true } as CSIControllerInfo;
  const info = empty(CSIInfo, { pluginId: "disks", healthy });
  return sampleNode(number, {
    csiNodePlugins: { disks: { ...info, nodeInfo } },
    csiControllerPlugins: attaches ? { disks: { ...info, controllerInfo } } : {},
  });
}

function jobWith(id: string, request: Partial<VolumeRequest> = {}, count = 1, release = "1"): Job {
  const data = empty(VolumeRequest, {
    name: "data",
    type: "csi",
    source: "db",
    accessMode: "single-node-writer",
    attachmentMode: "file-system",
    ...request,
  });
  return sampleJob({
    id,
    taskGroups: [sampleGroup({ count, update: null, tasks: [sampleTask({ env: { release } })], volumes: { data } })],
  });
}

/** The real state machine, scheduler and CSI service, with nodes that answer as the test says. */
class World {
  book;
  readonly calls: string[] = [];
  readonly #time = new ManualTime();
  answer: (call: CsiCall) => Result<CsiAnswer> = () => ok(empty(CsiAnswer));
  readonly unconnected = new Set<string>();
  csi: Csi;

  constructor(...nodes: Node[]) {
    this.book = regionBook(nodes);
    this.csi = this.#newLeader();
  }

  changeLeader(): void {
    this.csi.lead(false);
    this.csi = this.#newLeader();
  }

  #newLeader(): Csi {
    const { book } = this;
    const csi = new Csi({
      store: () => book.store,
      async propose(command) {
        const { outcome, changes } = book.apply(command);
        return outcome.ok ? ok({ index: changes.index }) : outcome;
      },
      isConnected: (nodeId) => !this.unconnected.has(nodeId) && book.store.nodes.get(nodeId)?.status === "ready",
      askNode: async (_, call) => {
        if (call.operation !== "validate") this.calls.push(`${call.operation} ${call.claim.externalNodeId}`);
        return this.answer(call);
      },
      cipher: {
        encrypt: async () => err("internal", "these volumes have no secrets"),
        decrypt: async () => err("internal", "these volumes have no secrets"),
      },
      clock: this.#time,
      timers: this.#time,
      random: new Prng(1),
      logger: quiet,
    });
    csi.lead(true);
    return csi;
  }

  /** Lets a new leader find and do its work. */
  async settle(): Promise<void> {
    this.changeLeader();
    await this.#time.pass(1);
    await new Promise(setImmediate);
  }

  /** Saves a snapshot. The result is a function that restores it. */
  save(): () => void {
    const data = concatBytes([...persistForBackup(this.book.store)]);
    const facts = outsideFactsOf(this.book.store);
    return () => {
      const { book } = this;
      const name = restoreFinishName(book.store, facts);
      book.apply({ name: "restorePart", payload: { uploadId: "upload", position: 0, data } });
      orThrow(book.apply({ name, payload: { uploadId: "upload" } }).outcome);
      this.book = regionBook([], [], { ...book, store: book.machine.store });
      this.changeLeader();
    };
  }

  async register(id: string, known: Partial<CSIVolume> = {}): Promise<void> {
    const requestedCapabilities = modes.map((accessMode) => ({ accessMode, attachmentMode: "file-system" }));
    const volume = empty(CSIVolume, {
      namespace: "default",
      id,
      pluginId: "disks",
      externalId: `vol-${id}`,
      requestedCapabilities,
      ...known,
    });
    expect(await this.csi.volumes.put(volume, "register")).toMatchObject({ ok: true });
  }

  /** Runs a job, and returns its placement failures as JSON. */
  run(job: Job): string {
    this.book.register(job);
    return JSON.stringify([...this.book.run({ jobId: job.id }).failures.values()]);
  }

  live(jobId: string): number[] {
    return this.book.slots(jobId).filter((slot) => this.book.store.allocations.isLiveAt(slot));
  }

  nodeOf(slot: number): string {
    const { nodes, allocations } = this.book.store;
    return nodes.idAt(allocations.columns.node.get(slot));
  }

  /** Claims the volume for the live allocation of a job, and returns what it has to wait for. */
  async claim(jobId: string): Promise<string> {
    const [slot = -1] = this.live(jobId);
    const grant = await this.csi.claims.grant(this.nodeOf(slot), {
      allocId: this.book.store.allocations.idAt(slot),
      name: "data",
    });
    return grant.ok ? grant.value.waitingFor : grant.failure.message;
  }

  /** Marks the node of a job as silent, and replaces its allocation. Returns the id of the node. */
  lose(jobId: string, status: "down" | "disconnected" = "down"): string {
    const nodeId = this.nodeOf(this.live(jobId)[0] ?? -1);
    this.book.apply({
      name: "nodeStatusUpdate",
      payload: { nodeId, status, event: null, evaluations: null, evaluatedIndex: 0 },
    });
    this.book.run({ jobId });
    return nodeId;
  }
}

describe("scheduling", () => {
  test("a node needs a healthy plugin, a place in the topology and room for another volume", async () => {
    const world = new World(
      sampleNode(1),
      pluginNode(2, { healthy: false }),
      pluginNode(3),
      pluginNode(4, { maxVolumes: 2 }),
    );
    const requestedTopologies = { required: [{ segments: { zone: "z4" } }], preferred: null };
    for (const id of ["db[0]", "db[1]", "db[2]"]) await world.register(id, { requestedTopologies });
    const failures = world.run(jobWith("a", { perAlloc: true }, 3));
    expect(world.live("a").map((slot) => world.nodeOf(slot))).toEqual([sampleNode(4).id, sampleNode(4).id]);
    for (const reason of [
      "does not run on the node",
      "is unhealthy",
      "outside the topology of CSI volume db[2]",
      "volumes of CSI plugin disks",
    ])
      expect(failures).toContain(reason);
  });

  test("a volume has one access mode at a time, and readers may join its single writer", async () => {
    const world = new World(pluginNode(1), pluginNode(2));
    await world.register("db");
    const accessMode = "multi-node-single-writer";
    expect([
      world.run(jobWith("writer", { accessMode })),
      world.run(jobWith("readers", { accessMode, readOnly: true }, 3)),
    ]).toEqual(["[]", "[]"]);
    await world.claim("writer");
    expect(world.run(jobWith("second", { accessMode }))).toMatch(/claimed until allocation \w+ of job writer stops/);
    expect(world.run(jobWith("other", { accessMode: "multi-node-multi-writer" }))).toContain("claimed until");
  });

  test("the plan applier refuses the second of two plans for one volume", async () => {
    const world = new World(pluginNode(1), pluginNode(2));
    await world.register("db");
    world.book.register(jobWith("late"));
    const plan = world.book.decide({ jobId: "late" });
    expect(checkPlan(world.book.store, plan).taken).toHaveLength(1);
    world.run(jobWith("early"));
    expect([...checkPlan(world.book.store, plan).refused.values()]).toEqual([expect.stringContaining("CSI volume db")]);
  });

  test("the end of a volume's user makes room on all nodes", async () => {
    const world = new World(pluginNode(1), pluginNode(2));
    await world.register("db");
    world.run(jobWith("a"));
    const [slot = -1] = world.live("a");
    world.book.report("complete", [slot]);
    expect(
      roomGainOf(world.book.store, { index: 1, rows: [], allocations: [{ slot, event: "client" }] })?.nodes.size,
    ).toBe(2);
  });
});

describe("claims", () => {
  test("a new version gets the volume only after the old one has unmounted it and it is detached", async () => {
    const world = new World(pluginNode(1));
    await world.register("db");
    world.run(jobWith("a"));
    const old = world.live("a");
    expect(await world.claim("a")).toBe("");
    expect(world.run(jobWith("a", {}, 1, "2"))).toBe("[]");
    await world.settle();
    expect(await world.claim("a")).toContain("which is releasing it");
    world.book.report("complete", old);
    world.answer = ({ operation }) =>
      operation === "detach" ? err("unavailable", "the controller has crashed") : ok(empty(CsiAnswer));
    await world.settle();
    expect(await world.claim("a")).toContain("the controller has crashed");
    world.answer = () => ok(empty(CsiAnswer));
    await world.settle();
    expect(await world.claim("a")).toBe("");
    expect(world.calls).toEqual(["attach n1", "unmount n1", "detach n1", "unmount n1", "detach n1", "attach n1"]);
  });

  test("a lost node keeps a volume that no controller can take away, until an operator detaches it", async () => {
    const world = new World(pluginNode(1, { attaches: false }), pluginNode(2, { attaches: false }));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    const nodeId = world.lose("a");
    await world.settle();
    expect(await world.claim("a")).toContain(`drover volume detach 'db' ${nodeId.slice(0, 8)}`);
    expect(await world.csi.claims.detach("default", "db", nodeId)).toMatchObject({ ok: true });
    expect(await world.claim("a")).toBe("");
  });

  test("garbage collection keeps a lost node that may still write to a volume", async () => {
    const world = new World(pluginNode(1, { attaches: false }), pluginNode(2, { attaches: false }));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    const { store } = world.book;
    const allocationIds = world.live("a").map((slot) => store.allocations.idAt(slot));
    const nodeId = world.lose("a");
    const nothingElse = { evaluationIds: null, jobs: null, nodeIds: null, deploymentIds: null };
    world.book.apply({ name: "reap", payload: { ...nothingElse, allocationIds } });
    const collectable = (): readonly string[] => {
      const rules = { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
      const search = findGarbage(store, rules, Number.MAX_SAFE_INTEGER);
      for (let step = search.next(); ; step = search.next()) if (step.done) return step.value.nodeIds;
    };
    expect(collectable()).toEqual([]);
    await world.csi.claims.detach("default", "db", nodeId);
    expect(collectable()).toEqual([nodeId]);
  });

  test("the volume of a lost allocation moves although another job still waits for its node", async () => {
    const world = new World(pluginNode(1), pluginNode(2));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    world.lose("a", "disconnected");
    await world.settle();
    expect(await world.claim("a")).toBe("");
    expect(world.calls.map((call) => call.split(" ")[0])).toEqual(["attach", "detach", "attach"]);
  });

  test("a node cannot claim for the allocation of another, and a volume in use cannot be removed or detached", async () => {
    const world = new World(pluginNode(1));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    const allocId = world.book.store.allocations.idAt(world.live("a")[0] ?? -1);
    const { claims, volumes } = world.csi;
    expect(await claims.grant(sampleNode(2).id, { allocId, name: "data" })).toMatchObject({
      failure: { code: "denied" },
    });
    expect(await volumes.deregister("default", "db", true)).toMatchObject({
      failure: { message: "volume in use: db" },
    });
    expect(await claims.detach("default", "db", sampleNode(1).id)).toMatchObject({
      failure: { message: expect.stringContaining("still uses") },
    });
  });

  test.each(["ended", "lost"])("a forced deregistration waits until a stopping allocation is %s", async (end) => {
    const world = new World(pluginNode(1));
    await world.register("db");
    world.run(jobWith("a"));
    const old = world.live("a");
    await world.claim("a");
    world.run(jobWith("a", {}, 1, "2"));
    const deregister = () => world.csi.volumes.deregister("default", "db", true);
    expect(await deregister()).toMatchObject({ failure: { hint: expect.stringContaining("which is releasing it") } });
    if (end === "ended") world.book.report("complete", old);
    else world.lose("a");
    expect(await deregister()).toMatchObject({ ok: true });
  });

  test("volumes, claims and plugins survive a snapshot", async () => {
    const world = new World(pluginNode(1), pluginNode(2, { healthy: false }));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    using file = persist(world.book.store);
    const restored = orThrow(restore(file));
    expect(stateHash(restored)).toEqual(stateHash(world.book.store));
    expect(restored.csi.claims.size).toBe(1);
    expect(csiPluginSummary(restored, "disks")).toMatchObject({ nodesHealthy: 1, nodesExpected: 2 });
  });
});

describe("restores", () => {
  const stillStopping = ({ operation, claim }: CsiCall): Result<CsiAnswer> =>
    operation === "unmount" && claim.jobId === "late" ? err("conflict", "still stopping") : ok(empty(CsiAnswer));

  test("a volume that has changed hands since the snapshot is not mounted or detached while it is in use", async () => {
    const world = new World(pluginNode(1));
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    const goBack = world.save();
    expect(restoreFinishName(world.book.store, outsideFactsOf(world.book.store))).toBe("restoreFinish");
    world.book.report("complete", world.live("a"));
    await world.settle();
    world.run(jobWith("late"));
    await world.claim("late");
    world.calls.length = 0;
    world.answer = stillStopping;
    goBack();
    expect(await world.claim("a")).toContain("of job late");
    world.book.report("complete", world.live("a"));
    await world.settle();
    expect(world.calls).not.toContain("detach n1");
    world.answer = () => ok(empty(CsiAnswer));
    await world.settle();
    expect([world.calls.at(-1), world.book.store.csi.claims.size]).toEqual(["detach n1", 0]);
  });

  test.each([
    ["is given up if the storage exists again", true, []],
    ["continues if it is still unconfirmed", false, ["delete "]],
  ])("the deletion in a snapshot %s", async (_, isFinished, calls) => {
    const world = new World(pluginNode(1));
    await world.register("db");
    world.answer = () => err("unavailable", "the answer was lost");
    await world.csi.volumes.delete("default", "db", null);
    const goBack = world.save();
    const onNewServers = restoredAt(orThrow(restore(persistForBackup(world.book.store))), 1);
    world.answer = () => ok(empty(CsiAnswer));
    if (isFinished) await world.settle().then(() => world.register("db"));
    world.calls.length = 0;
    goBack();
    await world.settle();
    expect(world.calls).toEqual(calls);
    expect(onNewServers.csi.get("default", "db")?.operation).toBe("");
  });

  test.each(["lacks", "counts as down"])("a node that the snapshot %s must release its volume itself", async (how) => {
    const world = new World(...(how === "lacks" ? [] : [pluginNode(1)]));
    const update = { nodeId: sampleNode(1).id, status: "down", event: null, evaluations: null } as const;
    world.book.apply({ name: "nodeStatusUpdate", payload: { ...update, evaluatedIndex: 0 } });
    const goBack = world.save();
    world.book.addNodes(pluginNode(1));
    await world.register("db");
    world.run(jobWith("late"));
    await world.claim("late");
    goBack();
    await world.settle();
    expect([world.calls, world.book.store.csi.claims.size]).toEqual([["attach n1"], 1]);
    world.book.addNodes(pluginNode(1));
    await world.settle();
    expect(world.calls).toEqual(["attach n1", "unmount n1", "detach n1"]);
  });
});

describe("drains", () => {
  /** Drains the only node, on which the plugin runs and job `a` has claimed the volume. */
  async function draining(type: Job["type"], deadlineNs: number): Promise<World> {
    const world = new World(pluginNode(1));
    await world.register("db");
    const tasks = [sampleTask({ csiPluginConfig: empty(TaskCSIPluginConfig, { id: "disks", type: "monolith" }) })];
    world.run(
      sampleJob({ id: "plugin", type: "system", taskGroups: [sampleGroup({ count: 1, update: null, tasks })] }),
    );
    world.run({ ...jobWith("a"), type });
    await world.claim("a");
    const drain = { spec: { deadlineNs, ignoreSystemJobs: false }, markEligible: false, meta: null, accessorId: "" };
    const payload = { ...drain, nodeId: sampleNode(1).id, evaluations: [], evaluatedIndex: 0 };
    world.book.apply({ name: "nodeDrain", payload });
    return world;
  }

  /** Lets the drain take its next step, and returns the jobs that may still run. */
  function step(world: World): string[] {
    const { book } = world;
    for (const command of new Drainer(new Prng(1)).tick(book.store, book.nowMs())) book.apply(command);
    for (const jobId of ["a", "plugin"]) book.run({ jobId });
    return ["a", "plugin"].filter((jobId) => world.live(jobId).length > 0);
  }

  test.each([
    ["service", -1],
    ["system", 0],
  ] as const)("a plugin stays until a %s job has released its volume (deadline %i)", async (type, deadlineNs) => {
    const world = await draining(type, deadlineNs);
    expect(step(world)).toEqual(["plugin"]);
    world.book.report("complete", world.book.slots("a"));
    expect(step(world)).toEqual(["plugin"]);
    await world.settle();
    expect(step(world)).toEqual([]);
  });

  test("a forced drain waits for a node that has yet to connect to a new leader", async () => {
    const world = await draining("service", -1);
    step(world);
    world.unconnected.add(sampleNode(1).id);
    await world.settle();
    world.book.report("complete", world.book.slots("a"));
    await world.settle();
    expect(step(world)).toEqual(["plugin"]);
  });

  test("a claim has no problem while its controller has yet to connect to a new leader", async () => {
    const world = new World(pluginNode(1, { attaches: false }), { ...pluginNode(2), csiNodePlugins: {} });
    await world.register("db");
    world.run(jobWith("a"));
    await world.claim("a");
    world.unconnected.add(sampleNode(2).id);
    world.book.report("complete", world.book.slots("a"));
    await world.settle();
    expect(world.book.store.csi.claimsOn("default", "db")).toMatchObject([{ problem: "" }]);
  });

  test("a forced drain does not take an earlier problem for a failed release", async () => {
    const world = await draining("service", -1);
    for (const claim of world.book.store.csi.claimsOn("default", "db"))
      world.book.apply({ name: "csiClaimPut", payload: { ...claim, problem: "the volume cannot grow" } });
    step(world);
    await world.settle();
    world.book.report("complete", world.book.slots("a"));
    expect(step(world)).toEqual(["plugin"]);
  });

  test("a forced drain does not wait for a release that has failed", async () => {
    const world = await draining("service", -1);
    step(world);
    world.book.report("complete", world.book.slots("a"));
    world.answer = () => err("unavailable", "the plugin has crashed");
    await world.settle();
    expect(step(world)).toEqual([]);
  });
});

test("a change to a node wakes the readers of plugins and volumes only if it concerns a plugin", () => {
  const { book } = new World(pluginNode(1));
  const common = { nodeId: sampleNode(1).id, evaluations: [], evaluatedIndex: 0 };
  const before = book.store.tableIndex("csi_plugins");
  book.apply({ name: "nodeEligibility", payload: { ...common, eligibility: "ineligible" } });
  expect(book.store.tableIndex("csi_plugins")).toBe(before);
  book.apply({ name: "nodeStatusUpdate", payload: { ...common, status: "disconnected", event: null } });
  expect(book.store.tableIndex("csi_plugins")).toBeGreaterThan(before);
});
