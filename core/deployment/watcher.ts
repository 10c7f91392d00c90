import { Heap, type Random, uuidFrom } from "#core/base";
import type { Command } from "#core/fsm";
import type { Deployment, DeploymentStatus } from "#core/model";
import type { ChangeSet, JobCounts, Store } from "#core/store";
import { deploymentEvaluation } from "./continuing.ts";
import { failing, nextStep, type Step } from "./next-step.ts";

/** The time that nodes get to report to a new leader before a missed deadline can fail a deployment. */
export const GRACE_MS = 30_000;
const RETRY_MS = 1000;
/** The tolerance before a deadline counts as too far in the future. The clocks of servers differ a little. */
const AHEAD_MAX_MS = 60_000;

/** A command that ends or promotes a deployment. */
export interface DeploymentWrite {
  readonly deploymentId: string;
  readonly command: Command;
}

export interface WatcherOptions {
  readonly random: Random;
  /** The setting `server.job_tracked_versions`. */
  readonly trackedVersions: number;
}

interface Due {
  readonly id: string;
  readonly atMs: number;
}

/**
 * Completes, promotes or fails deployments. It checks a deployment when the deployment or an allocation of its job has
 * changed, and at its deadline. Everything it keeps is derived from the state, so a new leader can continue where the
 * previous one stopped.
 */
export class DeploymentWatcher {
  readonly #options: WatcherOptions;
  readonly #changed = new Set<string>();
  readonly #writing = new Set<string>();
  readonly #due = new Heap<Due>((left, right) => left.atMs < right.atMs);
  /** The time of the earliest entry in `#due` for each deployment. */
  readonly #dueMs = new Map<string, number>();
  /**
   * The deployments whose deadlines were set while the clock was wrong. Their deadlines are reset before any other
   * decision about them.
   */
  readonly #misdated = new Set<string>();
  #graceEndMs: number;

  constructor(store: Store, options: WatcherOptions, nowMs: number) {
    this.#options = options;
    this.#graceEndMs = nowMs + GRACE_MS;
    for (const id of store.activeDeployments) {
      this.#changed.add(id);
      if (isAhead(store.deployments.get(id), nowMs)) this.#misdated.add(id);
    }
  }

  /** Resets all deadlines, because somebody has changed the wall clock. */
  clockChanged(store: Store, nowMs: number): void {
    this.postpone(nowMs);
    this.#misdated.clear();
    for (const id of store.activeDeployments) {
      this.#misdated.add(id);
      this.#changed.add(id);
    }
  }

  /** Suspends all deadlines for `GRACE_MS`. Call it after a period in which this server could not receive reports. */
  postpone(nowMs: number): void {
    this.#graceEndMs = nowMs + GRACE_MS;
  }

  changed(store: Store, { rows, allocations }: ChangeSet): void {
    if (store.activeDeployments.size === 0) return;
    for (const { table, id } of rows) if (table === "deployments") this.#note(store, id);
    const jobs = new Set<JobCounts>();
    for (const { slot } of allocations) jobs.add(store.allocations.versionAt(slot).jobCounts);
    for (const { namespace, jobId } of jobs) {
      const latest = store.latestDeployment(namespace, jobId);
      if (latest) this.#note(store, latest.id);
    }
  }

  /** Returns what must be written now. Call `written` with the result of each write. */
  tick(store: Store, nowMs: number): DeploymentWrite[] {
    for (let next = this.#due.peek(); next !== undefined && next.atMs <= nowMs; next = this.#due.peek()) {
      this.#due.pop();
      if (this.#dueMs.get(next.id) === next.atMs) this.#dueMs.delete(next.id);
      this.#note(store, next.id);
    }
    const writes: DeploymentWrite[] = [];
    for (const id of this.#changed) {
      if (this.#writing.has(id)) continue;
      this.#changed.delete(id);
      const deployment = store.deployments.get(id);
      const command = deployment && this.#decide(store, deployment, nowMs);
      if (!command) continue;
      this.#writing.add(id);
      writes.push({ deploymentId: id, command });
    }
    return writes;
  }

  written({ deploymentId, command }: DeploymentWrite, isOk: boolean, nowMs: number): void {
    this.#writing.delete(deploymentId);
    if (isOk && command.name === "deploymentStatus" && command.payload.status === "running")
      this.#misdated.delete(deploymentId);
    if (!isOk) this.#wakeAt(deploymentId, nowMs + RETRY_MS);
  }

  #note(store: Store, id: string): void {
    if (store.activeDeployments.has(id)) this.#changed.add(id);
  }

  #decide(store: Store, deployment: Deployment, nowMs: number): Command | undefined {
    if (this.#misdated.has(deployment.id)) {
      if (deployment.status === "running") return this.#beginDeadlinesAgain(deployment);
      this.#misdated.delete(deployment.id);
    }
    const step = nextStep(store, deployment, nowMs, this.#graceEndMs);
    // The driver of progressive deployments moves the traffic back, and then the next step is to fail.
    if (step.kind === "withdraw") return undefined;
    if (step.kind !== "wait") return this.#commandOf(store, deployment, step, nowMs);
    if (step.untilMs !== undefined) this.#wakeAt(deployment.id, step.untilMs);
    return undefined;
  }

  #beginDeadlinesAgain({ id: deploymentId, statusDescription }: Deployment): Command {
    const { trackedVersions } = this.#options;
    const known = { statusDescription, revertTo: null, evaluation: null, trackedVersions };
    return { name: "deploymentStatus", payload: { deploymentId, status: "running", ...known } };
  }

  #wakeAt(id: string, atMs: number): void {
    if ((this.#dueMs.get(id) ?? Infinity) <= atMs) return;
    this.#dueMs.set(id, atMs);
    this.#due.push({ id, atMs });
  }

  #commandOf(store: Store, deployment: Deployment, step: Exclude<Step, { kind: "wait" }>, nowMs: number): Command {
    const { id: deploymentId } = deployment;
    const job = store.job(deployment.namespace, deployment.jobId);
    const evaluation = job
      ? deploymentEvaluation(job, deploymentId, { id: uuidFrom(this.#options.random), nowMs })
      : null;
    if (step.kind === "promote")
      return { name: "deploymentPromotion", payload: { deploymentId, all: true, groups: null, evaluation } };
    const { trackedVersions } = this.#options;
    const end = (status: DeploymentStatus, known: { statusDescription: string; revertTo: number | null }): Command => ({
      name: "deploymentStatus",
      payload: { deploymentId, status, ...known, evaluation: status === "failed" ? evaluation : null, trackedVersions },
    });
    if (step.kind === "fail") return end("failed", failing(store, deployment, step.reason));
    return end("successful", { statusDescription: "Deployment completed successfully", revertTo: null });
  }
}

/**
 * Whether a deadline lies further in the future than `progress_deadline` allows, which means that the clock was ahead
 * when it was set.
 */
function isAhead(deployment: Deployment | undefined, nowMs: number): boolean {
  const states = Object.values(deployment?.taskGroups ?? {});
  return states.some((state) => state.requireProgressByMs > nowMs + state.progressDeadlineNs / 1e6 + AHEAD_MAX_MS);
}
