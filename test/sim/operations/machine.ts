import { type AllocationReport, type ClientStatus, hasEnded, isBatchJob, TaskEvent, TaskState } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { type ManualLeader, sampleNode } from "#test/models";
import { HEALTHY_DEADLINE_MS, type Release, releaseOf } from "./scenario.ts";

const FAILURE_MS = 2000;
const WORK_MS = 40_000;

/** The task of one allocation, as it really is. */
export class Instance {
  readonly id: string;
  readonly jobId: string;
  readonly nameIndex: number;
  readonly release: Release;
  readonly stopOnClientAfterMs: number;
  status: ClientStatus = "running";
  health: boolean | null = null;
  hasFinishedWork = false;
  hasNews = true;
  readonly #isBatch: boolean;
  readonly #startupMs: number;
  readonly #beganAtMs: number;
  /** The time of the latest start. It lies in the future while the task waits for its restart. */
  #startMs: number;
  #isUp = true;
  #restarts = 0;

  constructor({ allocations }: Store, slot: number, nowMs: number) {
    const { job, group } = allocations.versionAt(slot);
    this.id = allocations.idAt(slot);
    this.jobId = job.id;
    this.nameIndex = allocations.columns.nameIndex.get(slot);
    this.release = releaseOf(job);
    this.stopOnClientAfterMs = (group.disconnect?.stopOnClientAfterNs ?? Infinity) / 1e6;
    this.#isBatch = isBatchJob(job);
    this.#startupMs = Number(group.tasks?.[0]?.config?.["startupMs"]);
    this.#beganAtMs = nowMs;
    this.#startMs = nowMs;
  }

  crash(restartAtMs: number): void {
    this.#isUp = false;
    this.#startMs = restartAtMs;
    this.#restarts++;
    this.hasNews = true;
  }

  end(status: ClientStatus): void {
    if (this.status !== "running") return;
    this.status = status;
    this.hasNews = true;
  }

  advance(nowMs: number): void {
    const upMs = nowMs - this.#startMs;
    this.hasNews ||= !this.#isUp && upMs >= 0;
    this.#isUp = upMs >= 0;
    if (this.release.program === "fails" && upMs >= FAILURE_MS) return this.end("failed");
    this.hasFinishedWork = this.#isBatch && upMs >= WORK_MS;
    if (this.hasFinishedWork) this.end("complete");
    if (this.#isBatch || this.health !== null) return;
    if (this.release.program === "works" && upMs >= this.#startupMs) this.health = true;
    else if (nowMs - this.#beganAtMs >= HEALTHY_DEADLINE_MS) this.health = false;
    this.hasNews ||= this.health !== null;
  }

  report(): AllocationReport {
    this.hasNews = false;
    const whileRunning = this.#isUp ? "running" : "pending";
    const main = empty(TaskState, {
      state: this.status === "running" ? whileRunning : "dead",
      failed: this.status === "failed",
      restarts: this.#restarts,
      startedAtMs: this.#startMs,
      events: this.hasFinishedWork ? [empty(TaskEvent, { type: "Terminated" })] : null,
    });
    const deploymentStatus = { healthy: this.health, timestampMs: 0, canary: false, modifyIndex: 0 };
    const known = { clientDescription: "", deploymentStatus, networkStatus: null };
    return packReport({ id: this.id, clientStatus: this.status, taskStates: { main }, ...known });
  }
}

/** A node that follows the protocol of a client. Its tasks keep running while it is cut off. */
export class Machine {
  readonly node: ReturnType<typeof sampleNode>;
  readonly instances = new Map<string, Instance>();
  isCut = false;
  readonly #region: ManualLeader;
  #mustRegister = true;
  #isTalking = false;
  #heardAtMs = 0;

  constructor(region: ManualLeader, number: number) {
    this.#region = region;
    this.node = sampleNode(number);
  }

  get running(): Instance[] {
    return [...this.instances.values()].filter(({ status }) => status === "running");
  }

  tick(): void {
    const nowMs = this.#region.clock.nowMs();
    for (const instance of this.running)
      if (nowMs - this.#heardAtMs >= instance.stopOnClientAfterMs) instance.end("lost");
      else instance.advance(nowMs);
    this.#mustRegister ||= this.isCut;
    if (this.isCut || this.#isTalking) return;
    this.#isTalking = true;
    void this.#talk().then(() => (this.#isTalking = false));
  }

  async #talk(): Promise<void> {
    const { nodes, clock } = this.#region;
    const isReturn = this.#mustRegister;
    if (isReturn) await nodes.register(this.node);
    this.#heardAtMs = clock.nowMs();
    this.#obey();
    const news = [...this.instances.values()].filter(
      ({ hasNews, status }) => hasNews || (isReturn && status === "running"),
    );
    await nodes.report(
      this.node.id,
      "s",
      news.map((instance) => instance.report()),
    );
    this.#mustRegister = !(await nodes.heartbeat(this.node.id, "s", "ready")).ok;
  }

  #obey(): void {
    const { store, clock } = this.#region;
    const { allocations, nodes } = store;
    for (const { id } of this.running) if (allocations.slotOf(id) === undefined) this.instances.delete(id);
    for (const slot of allocations.ofNode(nodes.slotOf(this.node.id))) {
      const [id, client] = [allocations.idAt(slot), allocations.clientAt(slot)];
      if (!this.instances.has(id) && !hasEnded(client))
        this.instances.set(id, new Instance(store, slot, clock.nowMs()));
      const instance = this.instances.get(id);
      if (instance && client === "unknown") instance.hasNews = true;
      if (allocations.desiredAt(slot) !== "run") instance?.end(client === "lost" ? "lost" : "complete");
    }
  }
}
