import { expect, test } from "vitest";
import { type Job, ReschedulePolicy } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { readAllocation } from "#core/store";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode } from "#test/models";

const STEP_MS = 1000;

/**
 * A region with a real leader and worker in which every allocation fails, unless `works` says otherwise. The transcript names the
 * node of each new allocation, and the node on which its predecessor failed.
 */
class FailingRegion {
  readonly server = new ManualLeader();
  readonly #nodes: number;
  readonly #seen = new Map<string, number>();
  readonly #lines: string[] = [];
  #evaluations = 0;
  works: (placed: number) => boolean = () => false;

  constructor(nodes: number) {
    this.#nodes = nodes;
  }

  static async start(nodes: number): Promise<FailingRegion> {
    const region = new FailingRegion(nodes);
    region.server.leader.lead(true);
    for (let number = 1; number <= nodes; number++) await region.server.nodes.register(sampleNode(number));
    await region.#beat();
    return region;
  }

  get slots(): number[] {
    return this.server.store.allocations.ofJob("default", "web");
  }

  get waiting(): string[] {
    return this.server.store
      .evaluationsOf("default", "web")
      .filter(({ status }) => status === "pending")
      .map(({ triggeredBy, waitUntilMs }) => `${triggeredBy} at ${waitUntilMs / 1000} s`);
  }

  /** Registers a job whose groups have this policy. */
  async run(policy: Partial<ReschedulePolicy>, count = 1, known: Partial<Job> = {}): Promise<void> {
    const reschedulePolicy = empty(ReschedulePolicy, { delayNs: 5e9, delayFunction: "constant", ...policy });
    const job = sampleJob({ taskGroups: [sampleGroup({ count, reschedulePolicy })], ...known });
    const id = `eeeeeeee-0000-4000-8000-${String(++this.#evaluations).padStart(12, "0")}`;
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const evaluation = sampleEvaluation({ id, type: job.type });
    const payload = { ...options, job, submission: null, evaluation, trackedVersions: 6 };
    await this.server.propose({ name: "jobRegister", payload });
    await this.server.clock.pass(0);
  }

  async pass(seconds: number): Promise<this> {
    for (let second = 0; second < seconds; second++) {
      if (second % 5 === 0) await this.#beat();
      this.#note();
      await this.#fail();
      await this.server.clock.pass(STEP_MS);
    }
    this.#note();
    return this;
  }

  takeTranscript(): string {
    return `\n${this.#lines.splice(0).join("\n")}\n`;
  }

  async #beat(): Promise<void> {
    for (let number = 1; number <= this.#nodes; number++)
      await this.server.nodes.heartbeat(sampleNode(number).id, "s", "ready");
  }

  #note(): void {
    const { store } = this.server;
    for (const slot of this.slots) {
      const id = store.allocations.idAt(slot);
      if (this.#seen.has(id)) continue;
      this.#seen.set(id, this.#seen.size);
      const { alloc } = readAllocation(store, slot);
      const last = alloc.rescheduleTracker?.events?.at(-1);
      const before = last ? `, after ${last.delayNs / 1e9} s, not ${store.nodes.get(last.prevNodeId)?.name}` : "";
      this.#lines.push(`${Math.floor(alloc.createTimeMs / 1000)} s  ${alloc.name} on ${alloc.nodeName}${before}`);
    }
  }

  async #fail(): Promise<void> {
    const { store, nodes } = this.server;
    const byNode = new Map<string, string[]>();
    for (const slot of this.slots) {
      const id = store.allocations.idAt(slot);
      if (store.allocations.clientAt(slot) !== "pending" || this.works(this.#seen.get(id) ?? 0)) continue;
      const node = store.nodes.idAt(store.allocations.columns.node.get(slot));
      const ids = byNode.get(node) ?? [];
      byNode.set(node, ids);
      ids.push(id);
    }
    const blank = { clientDescription: "", taskStates: null, deploymentStatus: null, networkStatus: null };
    for (const [node, ids] of byNode)
      void nodes.report(
        node,
        "s",
        ids.map((id) => packReport({ id, clientStatus: "failed", ...blank })),
      );
  }
}

test("a failed allocation is replaced on another node after its delay, until no attempt is left", async () => {
  const region = await FailingRegion.start(2);
  region.works = (placed) => placed === 0;
  const policy = { attempts: 3, intervalNs: 3600e9, delayFunction: "exponential", maxDelayNs: 60e9 };
  await region.run(policy, 2);
  expect((await region.pass(300)).takeTranscript()).toMatchInlineSnapshot(`
    "
    0 s  web.web[0] on node-2
    0 s  web.web[1] on node-1
    5 s  web.web[1] on node-2, after 5 s, not node-1
    16 s  web.web[1] on node-1, after 10 s, not node-2
    37 s  web.web[1] on node-2, after 20 s, not node-1
    "
  `);
  expect(region.waiting).toEqual([]);
  // The last allocation stays as a record of the failure, even after a garbage collection.
  await region.pass(3600);
  await region.server.leader.collectGarbage();
  await region.run(policy, 2);
  expect((await region.pass(60)).takeTranscript()).toBe("\n\n");
});

test("rescheduling stops once a replacement works, and that allocation lists its predecessors", async () => {
  const region = await FailingRegion.start(3);
  region.works = (placed) => placed === 2;
  await region.run({ unlimited: true });
  expect((await region.pass(60)).takeTranscript()).toMatchInlineSnapshot(`
    "
    0 s  web.web[0] on node-1
    5 s  web.web[0] on node-2, after 5 s, not node-1
    11 s  web.web[0] on node-3, after 5 s, not node-2
    "
  `);
  const allocs = region.slots.map((slot) => readAllocation(region.server.store, slot).alloc);
  const [first, second, third] = allocs;
  expect([first?.nextAllocation, second?.nextAllocation]).toEqual([second?.id, third?.id]);
  expect([second?.previousAllocation, third?.previousAllocation]).toEqual([first?.id, second?.id]);
  expect(first).toMatchObject({ desiredStatus: "stop", desiredDescription: "alloc was rescheduled because it failed" });
  expect(third?.rescheduleTracker).toMatchObject({
    events: [{ prevAllocId: first?.id }, { prevAllocId: second?.id }],
    lastReschedule: "ok",
  });
});

test("a new leader neither loses nor repeats a replacement that is due later", async () => {
  const region = await FailingRegion.start(2);
  await region.run({ attempts: 1, intervalNs: 3600e9, delayNs: 30e9 }, 2);
  await region.pass(10);
  expect(region.waiting).toEqual([expect.stringContaining("alloc-failure at 30.")]);
  const [slot] = region.slots as [number];
  expect(region.server.store.controlAt(slot).followupEvalId).not.toBe("");
  for (let change = 0; change < 3; change++) {
    region.server.leader.lead(false);
    region.server.leader.lead(true);
    await region.pass(1);
  }
  expect((await region.pass(60)).takeTranscript()).toMatchInlineSnapshot(`
    "
    0 s  web.web[0] on node-2
    0 s  web.web[1] on node-1
    30 s  web.web[0] on node-1, after 30 s, not node-2
    30 s  web.web[1] on node-2, after 30 s, not node-1
    "
  `);
});

test.each([
  ["a new version", { priority: 60 }],
  ["a stop", { stop: true }],
])("%s of the job cancels the replacements that are no longer needed", async (_, known) => {
  const region = await FailingRegion.start(2);
  await region.run({ unlimited: true, delayNs: 600e9 }, 2);
  await region.pass(5);
  expect(region.waiting).toHaveLength(1);
  region.works = () => true;
  await region.run({ unlimited: true, delayNs: 600e9 }, 2, known);
  await region.pass(5);
  expect(region.waiting).toEqual([]);
  const placed = region.slots.length;
  await region.pass(700);
  expect(region.slots).toHaveLength(placed);
});

test("system jobs are never rescheduled", async () => {
  const region = await FailingRegion.start(1);
  await region.run({ unlimited: true }, 1, { type: "sysbatch" });
  await region.pass(60);
  expect(region.slots).toHaveLength(1);
});

test("a thousand instances that always fail need few evaluations, and do not fill the state", async () => {
  const region = await FailingRegion.start(40);
  await region.run({ unlimited: true }, 1000);
  await region.pass(60);
  const evaluations = region.server.store.evaluationsOf("default", "web").length;
  // After ten rounds of failures, each instance has kept only its last five predecessors. Each round has one evaluation
  // for every log entry with failures, and two that replace the allocations later.
  expect([region.slots.length, evaluations]).toEqual([6000, 61]);
}, 60_000);
