import { Heap, Prng, uuidFrom } from "#core/base";
import { DeploymentWatcher } from "#core/deployment";
import { type Applied, type Command, encodeCommand, persist, restore, StateMachine } from "#core/fsm";
import { type Evaluation, type Job, newEvaluation, type NodeReport } from "#core/model";
import { checkPlan, findGarbage, planEntries } from "#core/pipeline";
import { packReport } from "#core/rpc";
import { schedule, withoutPauses } from "#core/scheduler";
import { type ChangeSet, Store } from "#core/store";
import { forcedGarbageRules, nodeEvaluations } from "#server/leader";
import { evaluationsAfter } from "#server/nodes";
import { soundPlan } from "./plan-checker.ts";
import { sampleNode } from "./samples.ts";
import { taskReport } from "./task-reports.ts";

const START_MS = 1_700_000_000_000;
const SECOND_MS = 1000;
/** Jobs that wait for room are tried again this often. */
const RETRY_SECONDS = 5;

/** The fate of a new allocation, in seconds after its start. If no value is set, its node never reports its health. */
export interface Fate {
  readonly healthyAfter?: number;
  readonly failsAfter?: number;
  /** The allocation keeps running, but its deployment counts it as unhealthy. */
  readonly unhealthyAfter?: number;
}

interface Report {
  readonly atMs: number;
  readonly allocId: string;
  readonly isHealthy: boolean;
  readonly hasFailed: boolean;
}

/**
 * A region in which time passes in seconds, for tests of rollouts. It uses the real scheduler, plan check, state machine and
 * deployment watcher. Only the nodes are simulated: `fate` decides what becomes of each new allocation.
 */
export class RolloutWorld {
  readonly random: Prng;
  readonly #machine = new StateMachine(new Store());
  readonly #reports = new Heap<Report>((left, right) => left.atMs < right.atMs);
  readonly #waiting = new Map<string, Evaluation>();
  /** The ids of the evaluations whose `waitUntilMs` is still in the future. */
  readonly #delayed = new Set<string>();
  /** The jobs that have allocations waiting for room. */
  readonly #blocked = new Set<string>();
  readonly #lines: string[] = [];
  #watcher: DeploymentWatcher;
  #index = 0;
  #hasChanged = false;
  #nowMs = START_MS;
  onApplied: (changes: ChangeSet) => void = () => {};
  fate: (version: number, nameIndex: number) => Fate = () => ({ healthyAfter: 10 });

  constructor(nodes: number, seed = 1) {
    this.random = new Prng(seed);
    this.#watcher = this.#newWatcher();
    for (let number = 1; number <= nodes; number++)
      this.apply({ name: "nodeRegister", payload: { node: sampleNode(number), evaluations: [] } });
  }

  get store(): Store {
    return this.#machine.store;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get seconds(): number {
    return (this.#nowMs - START_MS) / SECOND_MS;
  }

  /** Whether some allocations wait for room. */
  get isBlocked(): boolean {
    return this.#blocked.size > 0;
  }

  /** The changes since the last call, one line for each second in which something changed. */
  takeTranscript(): string {
    return `\n${this.#lines.splice(0).join("\n")}\n`;
  }

  apply(command: Command): Applied {
    const context = { timeMs: this.#nowMs, seed: 1, requestId: "" };
    const applied = this.#machine.apply(++this.#index, encodeCommand(command, context));
    this.#hasChanged = true;
    for (const { table, id } of applied.changes.rows) {
      const evaluation = table === "evals" ? this.store.evaluations.get(id) : undefined;
      if (evaluation?.status === "pending") this.#await(evaluation);
    }
    const { createIndex } = this.store.allocations.columns;
    for (const { slot, event } of applied.changes.allocations)
      if (event === "placed" && createIndex.get(slot) === this.#index) this.#begin(slot);
    this.#watcher.changed(this.store, applied.changes);
    this.onApplied(applied.changes);
    return applied;
  }

  register(job: Job): void {
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    const payload = { ...options, job, submission: null, evaluation: this.#evaluation(job), trackedVersions: 6 };
    this.apply({ name: "jobRegister", payload });
    this.#settle();
  }

  /** Reports that the task of an allocation waits for its restart, or has just been restarted. */
  reportRestart(slot: number, state: "pending" | "running"): this {
    const nodes = [taskReport(this.store, slot, { main: { state, restarts: 1, startedAtMs: this.#nowMs } })];
    const evaluations = evaluationsAfter(this.store, nodes, { clock: this.#clock, random: this.random });
    this.apply({ name: "nodeReports", payload: { nodes, evaluations } });
    this.#settle();
    return this;
  }

  loseNode(number: number): void {
    const nodeId = sampleNode(number).id;
    const evaluations = nodeEvaluations(this.store, nodeId, { clock: this.#clock, random: this.random });
    this.apply({
      name: "nodeStatusUpdate",
      payload: { nodeId, status: "down", event: null, evaluatedIndex: 0, evaluations },
    });
    this.#settle();
  }

  addNode(number: number): void {
    this.apply({ name: "nodeRegister", payload: { node: sampleNode(number), evaluations: [] } });
    for (const jobId of [...this.#blocked, ...this.store.systemJobs().map(({ id }) => id)]) this.evaluate(jobId);
    this.#settle();
  }

  collectGarbage(): void {
    this.apply({ name: "reap", payload: withoutPauses(findGarbage(this.store, forcedGarbageRules, this.#nowMs)) });
  }

  /** Replaces the leader. The new one knows only what is in the store. */
  changeLeader(): void {
    this.#watcher = this.#newWatcher();
    this.#delayed.clear();
    for (const evaluation of this.store.openEvaluations()) this.#await(evaluation);
    this.#settle();
  }

  /** Replaces the server with one that has only a snapshot of the state. */
  restart(): void {
    const snapshot = persist(this.store);
    const restored = restore([...snapshot]);
    snapshot[Symbol.dispose]();
    if (!restored.ok) throw new Error(restored.failure.message);
    this.#machine.replace(restored.value);
    this.changeLeader();
  }

  evaluate(jobId: string): void {
    const job = this.store.job("default", jobId);
    if (job) this.apply({ name: "evaluationUpdate", payload: { evaluations: [this.#evaluation(job)] } });
  }

  pass(seconds: number): this {
    for (let left = seconds; left > 0; left--) {
      this.#nowMs += SECOND_MS;
      this.#report();
      for (const id of this.#delayed) {
        const evaluation = this.store.evaluations.get(id);
        if (evaluation?.status === "pending" && evaluation.waitUntilMs > this.#nowMs) continue;
        this.#delayed.delete(id);
        if (evaluation?.status === "pending") this.#await(evaluation);
      }
      if (this.seconds % RETRY_SECONDS === 0) for (const jobId of this.#blocked) this.evaluate(jobId);
      this.#settle();
    }
    return this;
  }

  get #clock(): { nowMs: () => number; monotonicMs: () => number } {
    return { nowMs: () => this.#nowMs, monotonicMs: () => this.#nowMs };
  }

  #newWatcher(): DeploymentWatcher {
    return new DeploymentWatcher(this.store, { random: this.random, trackedVersions: 6 }, this.#nowMs);
  }

  #origin(): { readonly id: string; readonly nowMs: number } {
    return { id: uuidFrom(this.random), nowMs: this.#nowMs };
  }

  #evaluation(job: Job): Evaluation {
    return newEvaluation(job, "job-register", this.#origin());
  }

  #await(evaluation: Evaluation): void {
    if (evaluation.waitUntilMs > this.#nowMs) this.#delayed.add(evaluation.id);
    else this.#waiting.set(evaluation.jobId, evaluation);
  }

  #begin(slot: number): void {
    const { allocations } = this.store;
    const { healthyAfter, failsAfter, unhealthyAfter } = this.fate(
      allocations.jobAt(slot).version,
      allocations.columns.nameIndex.get(slot),
    );
    const allocId = allocations.idAt(slot);
    const add = (after: number | undefined, isHealthy: boolean, hasFailed: boolean): void => {
      if (after === undefined) return;
      this.#reports.push({ atMs: this.#nowMs + after * SECOND_MS, allocId, isHealthy, hasFailed });
    };
    add(healthyAfter, true, false);
    add(failsAfter, false, true);
    add(unhealthyAfter, false, false);
  }

  #report(): void {
    for (let next = this.#reports.peek(); next !== undefined && next.atMs <= this.#nowMs; next = this.#reports.peek()) {
      this.#reports.pop();
      const { allocations, nodes: table } = this.store;
      const slot = allocations.slotOf(next.allocId);
      if (slot === undefined || !allocations.isLiveAt(slot)) continue;
      const { isHealthy: healthy, allocId: id } = next;
      const report = packReport({
        id,
        clientStatus: next.hasFailed ? "failed" : "running",
        clientDescription: "",
        taskStates: null,
        deploymentStatus: { healthy, timestampMs: this.#nowMs, canary: false, modifyIndex: 0 },
        networkStatus: null,
      });
      const nodes: NodeReport[] = [{ nodeId: table.idAt(allocations.columns.node.get(slot)), reports: [report] }];
      const evaluations = evaluationsAfter(this.store, nodes, { clock: this.#clock, random: this.random });
      this.apply({ name: "nodeReports", payload: { nodes, evaluations } });
    }
  }

  /** Processes evaluations and deployments until nothing is left to do. */
  #settle(): void {
    for (let isDone = false; !isDone; ) {
      const waiting = [...this.#waiting.values()];
      this.#waiting.clear();
      for (const evaluation of waiting) this.#schedule(evaluation);
      const writes = this.#watcher.tick(this.store, this.#nowMs);
      for (const write of writes) this.#watcher.written(write, this.apply(write.command).outcome.ok, this.#nowMs);
      isDone = writes.length === 0 && this.#waiting.size === 0;
    }
    if (this.#hasChanged) this.#note();
    this.#hasChanged = false;
  }

  #schedule(evaluation: Evaluation): void {
    const decision = schedule(evaluation, { store: this.store, random: this.random, nowMs: this.#nowMs });
    const { accepted } = checkPlan(this.store, soundPlan(this.store, decision));
    const open = this.store
      .evaluationsOf("default", evaluation.jobId)
      .filter(({ status, waitUntilMs }) => status === "pending" && waitUntilMs <= this.#nowMs);
    const done = open.map((each) => ({ ...each, status: "complete" as const }));
    const evaluations = [...done, ...decision.followUps];
    const entries = [...planEntries(this.store, { evaluation, decision, accepted }, this.random)];
    for (const [at, entry] of entries.entries())
      this.apply({ name: "planResult", payload: at < entries.length - 1 ? entry : { ...entry, evaluations } });
    if (entries.length === 0) this.apply({ name: "evaluationUpdate", payload: { evaluations } });
    if (decision.failures.size > 0) this.#blocked.add(evaluation.jobId);
    else this.#blocked.delete(evaluation.jobId);
  }

  #note(): void {
    const text = [...this.store.jobs.values()].map((job) => describe(this.store, job)).join("; ");
    const last = this.#lines.at(-1);
    if (last?.slice(TIME_WIDTH) === text) return;
    this.#lines.push(`${String(this.seconds).padStart(5)} s  `.slice(0, TIME_WIDTH) + text);
  }
}

const TIME_WIDTH = 9;

/** Describes the live allocations of a job by version, and its latest deployment. */
function describe(store: Store, job: Job): string {
  const { allocations } = store;
  const versions = new Map<number, { live: number; healthy: number }>();
  for (const slot of allocations.ofJob(job.namespace, job.id)) {
    if (!allocations.isLiveAt(slot)) continue;
    const { version } = allocations.jobAt(slot);
    const counts = versions.get(version) ?? { live: 0, healthy: 0 };
    versions.set(version, counts);
    counts.live++;
    if (allocations.healthAt(slot) === "healthy") counts.healthy++;
  }
  const counts = [...versions].map(([version, { live, healthy }]) => `${healthy}/${live} v${version}`).join(" + ");
  const deployment = store.latestDeployment(job.namespace, job.id);
  return `${counts || "nothing"}${deployment ? `, v${deployment.jobVersion} ${deployment.statusDescription}` : ""}`;
}
