import { ok, product, type Result } from "#core/base";
import {
  AllocListStub,
  type AllocMetric,
  type ClientStatus,
  Evaluation,
  failureText,
  hasTaskSucceeded,
  isBatchJob,
  isEvaluationOver,
  isHeldByQuotaAlone,
  lastFailure,
} from "#core/model";
import { type Context, fail, hint, untilAnswered } from "#cli/shell";
import { explainFailure, explainObstacle } from "./failed-allocation.ts";
import { followDeployment } from "./follow-deployment.ts";
import { hintAtWhy, jobCommand } from "./why-hint.ts";
import { failureLines, failureTitle, idShower, timestamp } from "#cli/render";

const POLL_MS = 1000;
const EXIT_FAILED = 1;
/** The exit code if no node has room for some of the tasks, or no node may run them. */
export const EXIT_NOT_PLACED = 2;
/** A task that has been running unchanged for this time counts as working, because most broken tasks fail sooner. */
const CALM_MS = 2000;
/** The maximum wait for allocations to settle. It is long enough for a failing task to use up its default restarts. */
const SETTLE_MS_MAX = 90_000;
/** A longer run counts as this long, so that a task that recovers can prove it within the maximum wait. */
const PREVIOUS_RUN_MS_MAX = 15_000;
const NO_NODE_HINT =
  "no ready and eligible node is in a datacenter and the node pool of the job; `drover node status` shows the datacenter and pool of each node";
const NO_DRIVER_HINT =
  '`drover node status -verbose NODE` says why a driver does not work there; for example, exec needs an agent that runs as root, and raw_exec needs the block `plugin "raw_exec"` in its configuration';

/** The state of an allocation when the monitor last looked at it. */
interface Seen {
  readonly clientStatus: ClientStatus;
  readonly restarts: number;
  /** The time at which the status or the number of restarts last changed, or a task last waited for its restart. */
  readonly sinceMs: number;
}

/**
 * Follows an evaluation until it is complete, and then its deployment until that has ended. Without a deployment, it waits
 * until each new allocation runs steadily, has ended or has failed. It prints every change once.
 */
export async function monitorEvaluation(context: Context, evalId: string, verbose: boolean): Promise<number> {
  return new Monitor(context, evalId, verbose).run();
}

class Monitor {
  readonly #context: Context;
  readonly #evalId: string;
  readonly #show: (id: string) => string;
  readonly #verbose: boolean;
  readonly #seen = new Map<string, Seen>();
  /** The ids of the allocations that were still starting when the servers last wanted them to run. */
  readonly #starting = new Set<string>();
  #status = "pending";
  /** The index at which the evaluation was created. Allocations with a lower index existed before it. */
  #createIndex = 0;
  #isTriggered = false;
  #hasShownObstacle = false;
  /** The request for the allocations of the whole job, if later evaluations have placed some of them. */
  #laterOfJob: { readonly params: { id: string }; readonly query: { namespace: string } } | undefined;

  constructor(context: Context, evalId: string, verbose: boolean) {
    this.#context = context;
    this.#evalId = evalId;
    this.#verbose = verbose;
    this.#show = idShower(verbose);
  }

  async run(): Promise<number> {
    this.#title(`Monitoring evaluation ${JSON.stringify(this.#show(this.#evalId))}`);
    for (;;) {
      await this.#context.sleep(POLL_MS);
      if (this.#context.signal.aborted) return this.#interrupted();
      const evaluation = await untilAnswered(this.#context, () =>
        this.#context.api.read("evaluation.read", Evaluation, { params: { id: this.#evalId } }),
      );
      if (!evaluation.ok && evaluation.failure.code === "denied")
        hint(
          this.#context,
          "the change was submitted, but your token may not read its progress; -detach submits a change without following it",
        );
      if (!evaluation.ok) return fail(this.#context, "Error reading evaluation: ", evaluation.failure);
      const allocs = await this.#update(evaluation.value);
      if (!isEvaluationOver(evaluation.value)) continue;
      const code = this.#finish(evaluation.value);
      if (code !== 0) return code;
      // If there is a deployment, follow it: it shows more reliably than the allocations whether the tasks work.
      const { deploymentId } = evaluation.value;
      if (deploymentId !== "") return followDeployment(this.#context, deploymentId, this.#verbose);
      return this.#followPlacements(evaluation.value, allocs);
    }
  }

  /**
   * Follows the new allocations. With `stop_on_client_after`, later evaluations place them, once their predecessors
   * have ended.
   */
  async #followPlacements(evaluation: Evaluation, placed: Result<readonly AllocListStub[]>): Promise<number> {
    const request = { params: { id: evaluation.jobId }, query: { namespace: evaluation.namespace } };
    const deadlineMs = this.#context.nowMs() + SETTLE_MS_MAX;
    for (let isFirst = true; this.#context.nowMs() < deadlineMs; isFirst = false) {
      const all = await untilAnswered(this.#context, () =>
        this.#context.api.list("job.evaluations", Evaluation, request),
      );
      if (!all.ok) return fail(this.#context, "Error querying evaluations: ", all.failure);
      const checks = all.value.filter(isPredecessorCheck);
      if (checks.every(isEvaluationOver)) {
        if (isFirst && !checks.some(({ previousEval }) => previousEval === evaluation.id)) return this.#settle(placed);
        this.#laterOfJob = request;
        const newest = all.value
          .filter(({ status }) => status === "complete")
          .reduce((one, other) => (other.modifyIndex > one.modifyIndex ? other : one), evaluation);
        return (newest.id !== evaluation.id && this.#finish(newest)) || this.#settle(await this.#readAllocations());
      }
      if (isFirst) this.#title("Waiting for earlier allocations to end, because of stop_on_client_after");
      await this.#context.sleep(POLL_MS);
      if (this.#context.signal.aborted) return this.#interrupted();
    }
    this.#title(`The new allocations still wait for earlier ones after ${SETTLE_MS_MAX / 1000} s`);
    hintAtWhy(this.#context, { id: evaluation.jobId, namespace: evaluation.namespace });
    return EXIT_FAILED;
  }

  async #update(evaluation: Evaluation): Promise<Result<readonly AllocListStub[]>> {
    if (!this.#isTriggered) {
      this.#isTriggered = true;
      this.#createIndex = evaluation.createIndex;
      this.#line(triggerText(evaluation, this.#show));
      if (evaluation.deploymentId !== "")
        this.#line(`Evaluation within deployment: ${this.#quoted(evaluation.deploymentId)}`);
    }
    const allocs = await this.#readAllocations();
    if (evaluation.status === this.#status) return allocs;
    this.#line(`Evaluation status changed: ${JSON.stringify(this.#status)} -> ${JSON.stringify(evaluation.status)}`);
    this.#status = evaluation.status;
    return allocs;
  }

  async #readAllocations(): Promise<Result<readonly AllocListStub[]>> {
    const allocs = await untilAnswered(this.#context, () => this.#listAllocations());
    if (!allocs.ok) return allocs;
    for (const alloc of allocs.value) {
      const isNew = !this.#seen.has(alloc.id);
      this.#allocation(alloc);
      this.#noteStart(alloc, isNew);
    }
    // A failed or lost allocation that was replaced in the meantime still counts as a failure of this evaluation.
    const counts = ({ id, desiredStatus, clientStatus }: AllocListStub): boolean =>
      desiredStatus === "run" || clientStatus === "failed" || clientStatus === "lost" || this.#starting.has(id);
    return ok(allocs.value.filter(counts));
  }

  #noteStart(alloc: AllocListStub, isNew: boolean): void {
    const { id, desiredStatus, clientStatus, createIndex } = alloc;
    if (createIndex < this.#createIndex) return;
    if (desiredStatus !== "run" && clientStatus !== "pending" && (!isNew || hasWorked(alloc))) return;
    if (desiredStatus === "run" && this.#isSettled(alloc)) this.#starting.delete(id);
    else this.#starting.add(id);
  }

  async #listAllocations(): Promise<Result<readonly AllocListStub[]>> {
    const { api } = this.#context;
    if (!this.#laterOfJob) return api.list("evaluation.allocations", AllocListStub, { params: { id: this.#evalId } });
    const all = await api.list("job.allocations", AllocListStub, this.#laterOfJob);
    return all.ok ? ok(all.value.filter(({ createIndex }) => createIndex > this.#createIndex)) : all;
  }

  /** Waits until it is clear whether the tasks work. The command fails if an allocation fails, is lost or is stopped. */
  async #settle(placed: Result<readonly AllocListStub[]>): Promise<number> {
    const deadlineMs = this.#context.nowMs() + SETTLE_MS_MAX;
    let read = placed;
    while (read.ok && !read.value.every((alloc) => this.#isSettled(alloc)) && this.#context.nowMs() < deadlineMs) {
      await this.#context.sleep(POLL_MS);
      if (this.#context.signal.aborted) return this.#interrupted();
      read = await this.#readAllocations();
      if (read.ok) this.#showObstacle(read.value);
    }
    if (!read.ok) return fail(this.#context, "Error querying allocations: ", read.failure);
    const allocs = read.value;
    const failed = allocs.filter((alloc) => alloc.clientStatus === "failed");
    const lost = allocs.filter(({ clientStatus }) => clientStatus === "lost" || clientStatus === "unknown");
    const stopped = allocs.filter(
      ({ desiredStatus, clientStatus }) =>
        desiredStatus !== "run" && !["failed", "lost", "unknown"].includes(clientStatus),
    );
    const late = allocs.filter((alloc) => !this.#isSettled(alloc));
    if (failed.length > 0) this.#reportFailed(failed, allocs.length);
    if (lost.length > 0) this.#reportLost(lost, allocs.length);
    if (stopped.length > 0) this.#reportStopped(stopped, allocs.length);
    if (late.length > 0)
      this.#title(`${late.length} of ${allocs.length} allocations do not run after ${SETTLE_MS_MAX / 1000} s`);
    if (failed.length + lost.length + stopped.length + late.length > 0) return EXIT_FAILED;
    this.#hintAtUnfinishedWork(allocs);
    return 0;
  }

  #hintAtUnfinishedWork(allocs: readonly AllocListStub[]): void {
    const running = allocs.find(
      ({ jobType: type, clientStatus }) => isBatchJob({ type }) && clientStatus === "running",
    );
    if (!running) return;
    const command = jobCommand("status", { id: running.jobId, namespace: running.namespace });
    hint(this.#context, `the work has started but has not finished yet; \`${command}\` shows whether it succeeds`);
  }

  /** Shows only the first obstacle, because all allocations of a job usually have the same one. */
  #showObstacle(allocs: readonly AllocListStub[]): void {
    if (this.#hasShownObstacle || this.#context.program === product.compatibleName) return;
    const [obstacle] = allocs.flatMap((alloc) => explainObstacle(alloc, this.#show) ?? []);
    this.#hasShownObstacle = obstacle !== undefined;
    if (obstacle) this.#line(obstacle.reason);
  }

  #interrupted(): number {
    hint(this.#context, "the servers continue with this change; `drover job status` shows how it goes");
    return EXIT_FAILED;
  }

  #isSettled({ id, createIndex, desiredStatus, clientStatus, taskStates }: AllocListStub): boolean {
    if (desiredStatus !== "run") return true;
    if (clientStatus === "pending") return false;
    if (clientStatus !== "running") return true;
    const calmMs = CALM_MS + (createIndex < this.#createIndex ? 0 : 2 * previousRunMs(taskStates));
    return !awaitsRestart(taskStates) && this.#context.nowMs() - (this.#seen.get(id)?.sinceMs ?? 0) >= calmMs;
  }

  #reportFailed(failed: readonly AllocListStub[], total: number): void {
    this.#title(`${failed.length} of ${total} allocation${total === 1 ? "" : "s"} failed`);
    const explained = explainFailure(failed.at(-1) as AllocListStub, this.#context.program, this.#show);
    if (explained === undefined) return;
    this.#line(explained.reason);
    if (explained.hint !== undefined) hint(this.#context, explained.hint);
  }

  #reportLost(lost: readonly AllocListStub[], total: number): void {
    const { jobId } = lost[0] as AllocListStub;
    this.#title(`The contact with the node of ${lost.length} of ${total} allocation${total === 1 ? "" : "s"} was lost`);
    hint(this.#context, `\`drover job status ${jobId}\` shows whether other allocations have taken over`);
  }

  #reportStopped(stopped: readonly AllocListStub[], total: number): void {
    const { jobId, desiredDescription } = stopped[0] as AllocListStub;
    const subject = `${stopped.length} of ${total} allocation${total === 1 ? " was" : "s were"}`;
    this.#title(`${subject} stopped while starting: ${desiredDescription}`);
    hint(this.#context, `\`drover job status ${jobId}\` shows whether other allocations have taken over`);
  }

  #allocation(alloc: AllocListStub): void {
    const known = this.#seen.get(alloc.id);
    if (known === undefined) {
      const isOlder = alloc.createIndex < this.#createIndex;
      const place = `node ${this.#quoted(alloc.nodeId)}, group ${JSON.stringify(alloc.taskGroup)}`;
      this.#line(`Allocation ${this.#quoted(alloc.id)} ${isOlder ? "modified" : "created"}: ${place}`);
      // Earlier changes of the allocation are not a consequence of this evaluation.
      if (isOlder) return this.#remember(alloc);
    }
    const before = known?.clientStatus ?? "pending";
    if (before !== alloc.clientStatus) {
      const why = alloc.clientDescription === "" ? "" : ` (${alloc.clientDescription})`;
      this.#line(
        `Allocation ${this.#quoted(alloc.id)} status changed: ${JSON.stringify(before)} -> ${JSON.stringify(alloc.clientStatus)}${why}`,
      );
    }
    this.#restarts(alloc, known);
  }

  /** Reports task restarts. They need a check of their own, because they do not change the status of the allocation. */
  #restarts(alloc: AllocListStub, known: Seen | undefined): void {
    const { id, clientStatus, taskStates } = alloc;
    const restarts = restartsOf(alloc);
    if (known?.clientStatus === clientStatus && known.restarts === restarts && !awaitsRestart(taskStates)) return;
    this.#remember(alloc);
    const failure = restarts > (known?.restarts ?? 0) ? lastFailure(taskStates) : undefined;
    if (failure !== undefined && clientStatus !== "failed")
      this.#line(`Allocation ${this.#quoted(id)} restarts a task: ${failureText(failure)}`);
  }

  #remember(alloc: AllocListStub): void {
    const { id, clientStatus } = alloc;
    this.#seen.set(id, { clientStatus, restarts: restartsOf(alloc), sinceMs: this.#context.nowMs() });
  }

  #finish(evaluation: Evaluation): number {
    const failures = Object.entries(evaluation.failedTgAllocs ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
    const finished = `Evaluation ${this.#quoted(evaluation.id)} finished with status ${JSON.stringify(evaluation.status)}`;
    if (failures.length === 0) {
      this.#title(finished);
      return evaluation.status === "complete" ? 0 : 1;
    }
    this.#title(`${finished} but failed to place all allocations:`);
    for (const [group, metric] of failures) {
      this.#line(failureTitle(group, metric));
      this.#context.io.out(`${failureLines(metric, "      ").join("\n")}\n`);
    }
    if (evaluation.blockedEval !== "") {
      this.#line(
        `Evaluation ${this.#quoted(evaluation.blockedEval)} waiting for additional capacity to place remainder`,
      );
    }
    if (failures.some(([, metric]) => metric.nodesEvaluated === 0 && !isHeldByQuotaAlone(metric)))
      hint(this.#context, NO_NODE_HINT);
    if (failures.some(([, metric]) => lacksDriver(metric))) hint(this.#context, NO_DRIVER_HINT);
    hintAtWhy(this.#context, { id: evaluation.jobId, namespace: evaluation.namespace });
    return EXIT_NOT_PLACED;
  }

  #quoted(id: string): string {
    return JSON.stringify(this.#show(id));
  }

  #title(text: string): void {
    this.#context.io.out(`==> ${timestamp(this.#context.nowMs())}: ${text}\n`);
  }

  #line(text: string): void {
    this.#context.io.out(`    ${timestamp(this.#context.nowMs())}: ${text}\n`);
  }
}

/** Whether a task has run steadily or has done its batch work. This judges a start that the monitor did not see. */
function hasWorked({ jobType, taskStates, modifyTimeMs }: AllocListStub): boolean {
  return Object.values(taskStates ?? {}).some((state) => {
    const ranMs = state.startedAtMs ? (state.finishedAtMs || modifyTimeMs) - state.startedAtMs : 0;
    return ranMs >= CALM_MS || (isBatchJob({ type: jobType }) && hasTaskSucceeded(state));
  });
}

/** The longest time for which a task has run before its restart. Its next attempt is likely to fail just as late. */
function previousRunMs(taskStates: AllocListStub["taskStates"]): number {
  const durations = Object.values(taskStates ?? {}).map(({ state, events }) => {
    const [start, exit] = (events ?? []).filter(({ type }) => type === "Started" || type === "Terminated").slice(-3);
    return state === "running" && start && exit?.type === "Terminated" ? exit.timeMs - start.timeMs : 0;
  });
  return Math.min(Math.max(0, ...durations), PREVIOUS_RUN_MS_MAX);
}

/** Whether this is the evaluation that the scheduler keeps pending while allocations wait for their predecessors. */
function isPredecessorCheck({ triggeredBy, previousEval }: Evaluation): boolean {
  return triggeredBy === "max-disconnect-timeout" && previousEval !== "";
}

function awaitsRestart(taskStates: AllocListStub["taskStates"]): boolean {
  return Object.values(taskStates ?? {}).some(({ state, restarts }) => state === "pending" && restarts > 0);
}

function restartsOf({ taskStates }: AllocListStub): number {
  return Object.values(taskStates ?? {}).reduce((sum, state) => sum + state.restarts, 0);
}

/**
 * Whether a group could not be placed because no node has its driver. If a node was rejected as full, that node does
 * have the driver.
 */
function lacksDriver({ constraintFiltered, nodesExhausted }: AllocMetric): boolean {
  return nodesExhausted === 0 && constraintFiltered?.["missing drivers"] !== undefined;
}

function triggerText({ triggeredBy, jobId, nodeId }: Evaluation, show: (id: string) => string): string {
  if (triggeredBy === "node-update") return `Evaluation triggered by node ${JSON.stringify(show(nodeId))}`;
  return `Evaluation triggered by job ${JSON.stringify(jobId)}`;
}
