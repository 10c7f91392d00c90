import { err, FailureError, failureOf, messageWithHint, orThrow, shortId } from "#core/base";
import {
  AllocListStub,
  CSIPluginListStub,
  CSIVolListStub,
  Deployment,
  isParent,
  Job,
  JobPlanResponse,
  JobSubmission,
  JobSummary,
  NodeListStub,
} from "#core/model";
import {
  arrivalOf,
  exclusiveVolumesOf,
  handoverPath,
  hasWork,
  type Inventory,
  isAlive,
  isVolumeOf,
  type ItemKind,
  mayRunUnseen,
  type MoveStep,
  stagesOf,
  waitsForChildren,
  writesTarget,
} from "#core/moving";
import { formatDuration } from "#core/values";
import { encodeJson } from "#core/wire";
import type { Context } from "#cli/shell";
import { forEachAtOnce, type Remote, REQUESTS_AT_ONCE } from "./remote.ts";
import { registerJob, type Registration, writeItem, writeVariable } from "./write-item.ts";

const POLL_FIRST_MS = 100;
const POLL_MS_MAX = 2000;

export interface Pace {
  /** The number of jobs that may be on their way to becoming healthy. If it is undefined, nothing waits for health. */
  readonly jobsAtOnce: number | undefined;
  readonly timeoutMs: number;
}

interface Move extends Pace {
  readonly source: Remote;
  readonly target: Remote;
  /** Holds the objects of the source as the plan saw them. */
  readonly planned: Inventory["items"];
}

/** Applies the steps of a plan, and prints a line for each. */
export class Mover {
  readonly #context: Context;
  readonly #move: Move;
  readonly #failed = new Set<string>();
  #isHalted = false;

  constructor(context: Context, move: Move) {
    this.#context = context;
    this.#move = move;
  }

  /** Returns the number of steps that have failed or were not begun. */
  async apply(steps: readonly MoveStep[]): Promise<number> {
    const work = steps.filter(hasWork);
    for (const stage of stagesOf(work)) {
      const jobsAtOnce = stage[0]?.item.kind === "job" ? this.#move.jobsAtOnce : undefined;
      await forEachAtOnce(stage, jobsAtOnce ?? REQUESTS_AT_ONCE, (step) =>
        this.#attempt(step, jobsAtOnce !== undefined),
      );
    }
    return this.#failed.size;
  }

  async #attempt(step: MoveStep, haltsOnFailure: boolean): Promise<void> {
    const { io, signal } = this.#context;
    const { key } = step.item;
    if (this.#isHalted || signal.aborted) return void this.#failed.add(key);
    try {
      const missing = step.needs.find((need) => this.#failed.has(need));
      if (missing !== undefined) orThrow(err("conflict", `it needs ${missing}, which has failed`));
      await this.#perform(step);
      io.out(`done    ${key}\n`);
    } catch (error) {
      const reason = failureOf(error);
      this.#failed.add(key);
      this.#isHalted ||= haltsOnFailure || reason.code === "unavailable";
      io.err(`failed  ${key}: ${messageWithHint(reason)}\n`);
    }
  }

  async #perform(step: MoveStep): Promise<unknown> {
    const { item } = step;
    if (item.kind === "job") return this.#moveJob(step as MoveStep<"job">);
    if (item.kind === "csi-volume") await this.#awaitPlugin(item.value.pluginId);
    return writeItem(this.#move.target, step as MoveStep<Exclude<ItemKind, "job">>);
  }

  async #moveJob(step: MoveStep<"job">): Promise<void> {
    const { key, value: job } = step.item;
    const original = this.#move.planned.get(key)?.value as Job;
    const isWatched = !job.stop && (this.#move.jobsAtOnce !== undefined || step.stopsSource !== undefined);
    if (isWatched) this.#context.io.out(`moving  ${key}\n`);
    const request = {
      job,
      submission: await this.#submissionOf(original),
      jobModifyIndex: step.existing?.jobModifyIndex ?? 0,
    };
    const index =
      step.stopsSource === "before"
        ? await this.#handOver(step, original, request)
        : await this.#register(step, request);
    if (isWatched) await this.#awaitHealth(step, index);
    if (step.stopsSource === "after") await this.#stopSource(original);
  }

  async #register(step: MoveStep<"job">, request: Registration): Promise<number> {
    return writesTarget(step) ? registerJob(this.#move.target, request) : request.jobModifyIndex;
  }

  async #submissionOf(job: Job): Promise<JobSubmission | null> {
    const read = (version: number) => this.#move.source.read("job.submission", JobSubmission, about(job, { version }));
    // Stopping a job creates a version, which may have no text of its own.
    return (await read(job.version)) ?? (job.stop && job.version > 0 ? await read(job.version - 1) : null) ?? null;
  }

  /** Moves a job that must never be active in both regions. Returns the index of the job in the target. */
  async #handOver(step: MoveStep<"job">, original: Job, request: Registration): Promise<number> {
    const { target } = this.#move;
    const { namespace, id } = original;
    const path = handoverPath(original);
    // Registering the job as stopped proves that the target accepts it, before anything stops in the source.
    const isRehearsed = step.action !== "start" && step.existing?.stop !== false;
    const stopped = { ...request, job: { ...request.job, stop: true } };
    const jobModifyIndex = isRehearsed ? await registerJob(target, stopped) : request.jobModifyIndex;
    if (step.existing?.stop !== false && !isParent(original)) await this.#awaitRoom(request.job);
    await this.#refuseChanged(original);
    const unseen = await this.#unseenOf(original);
    if (unseen !== undefined) orThrow(err("conflict", `it was not handed over, because ${unseen}`));
    await writeVariable(target, { namespace, path, items: { job: id } });
    const index = await this.#switchOver(step, original, { ...request, jobModifyIndex });
    await target.write("variable.delete", { params: { path }, query: { namespace } });
    return index;
  }

  /** Stops a job in the source and starts it in the target. In between, it runs in neither region. */
  async #switchOver(step: MoveStep<"job">, original: Job, request: Registration): Promise<number> {
    const hint = "it may now be stopped in both regions, so run this command again soon";
    try {
      if (!original.stop) await this.#stopSource(original);
      await this.#until("it has not ended in the source", hint, () => this.#remainsOf(original));
      if ((await this.#move.source.read("job.read", Job, about(original)))?.stop === false)
        orThrow(err("conflict", "somebody has started it again in the source, so it was not started in the target"));
      return await this.#register(step, request);
    } catch (error) {
      const reason = failureOf(error);
      // A conflict means that somebody else has taken charge of the job in the source.
      throw reason.code === "conflict" ? error : new FailureError({ ...reason, hint });
    }
  }

  #awaitRoom(job: Job): Promise<void> {
    const request = { ...about(job), body: `{"Job":${encodeJson(Job, job)}}` };
    return this.#until("the target has no room for it", "`job plan` in the target shows why", async () => {
      const plan = await this.#move.target.read("job.plan", JobPlanResponse, request);
      const [group] = Object.keys(plan?.failedTgAllocs ?? {});
      return group && `no node suits the group ${JSON.stringify(group)}`;
    });
  }

  async #refuseChanged(original: Job): Promise<void> {
    const current = await this.#move.source.read("job.read", Job, about(original));
    if (current?.jobModifyIndex !== original.jobModifyIndex)
      orThrow(err("conflict", "it has changed in the source since the plan was made, and was not stopped there"));
  }

  async #stopSource(original: Job): Promise<void> {
    await this.#refuseChanged(original);
    if (this.#context.signal.aborted)
      orThrow(err("cancelled", "the command was interrupted before it stopped the job in the source"));
    await this.#move.source.write("job.deregister", about(original));
  }

  /** Describes what is left of a stopped job in the source, or returns undefined if the target may start it. */
  async #remainsOf(job: Job): Promise<string | undefined> {
    const { source } = this.#move;
    if ((await source.list("job.allocations", AllocListStub, about(job))).some(isAlive))
      return "its allocations are still running";
    const unseen = await this.#unseenOf(job);
    if (unseen !== undefined) return unseen;
    const children = waitsForChildren(job)
      ? (await source.read("job.summary", JobSummary, about(job)))?.children
      : null;
    if (children && children.pending + children.running > 0) return "jobs that it has launched are still running";
    for (const request of exclusiveVolumesOf(job).filter(({ type }) => type === "csi")) {
      const query = { namespace: job.namespace, type: "csi", prefix: request.source };
      const volumes = await source.list("volumes.list", CSIVolListStub, { query });
      const busy = volumes.find(
        (each) => isVolumeOf(request, each.id) && each.currentReaders + each.currentWriters > 0,
      );
      if (busy) return `the volume ${busy.id} is still claimed`;
    }
    return undefined;
  }

  /** Describes a lost allocation whose tasks may still run. Purging its node is how an operator says that they do not. */
  async #unseenOf(job: Job): Promise<string | undefined> {
    const { source } = this.#move;
    const query = { namespace: job.namespace, filter: 'ClientStatus == "lost"' };
    const isOwn = ({ jobId }: AllocListStub): boolean =>
      jobId === job.id ||
      (waitsForChildren(job) && ["periodic", "dispatch"].some((kind) => jobId.startsWith(`${job.id}/${kind}-`)));
    const lost = (await source.list("allocations.list", AllocListStub, { query })).filter(isOwn);
    for (const { id, nodeId, nodeName } of lost.filter(mayRunUnseen)) {
      const [node] = await source.list("nodes.list", NodeListStub, { query: { prefix: nodeId } });
      if (!node) continue;
      const remedy =
        node.status === "ready"
          ? "wait until its tasks have ended, or run `system gc` if the node no longer has them"
          : `start its agent, or end its tasks and purge it with PUT /v1/node/${nodeId}/purge`;
      return `the lost allocation ${shortId(id)} may still run on node ${nodeName} of the source (${remedy})`;
    }
    return undefined;
  }

  #awaitHealth({ item, stopsSource }: MoveStep<"job">, jobModifyIndex: number): Promise<void> {
    const { target } = this.#move;
    const request = about(item.value);
    const problem = "it is not healthy in the target";
    const hint =
      stopsSource === "before"
        ? "it is stopped in the source: repair it in the target, or move it back with -stop-source"
        : "the source was not changed: repair the job, or leave it out with -except";
    let steady = { tasks: "", sinceMs: 0 };
    return this.#until(problem, hint, async () => {
      const allocations = await target.list("job.allocations", AllocListStub, request);
      const deployment = await target.read("job.deployment", Deployment, request);
      const job = await target.read("job.read", Job, request);
      if (job?.jobModifyIndex !== jobModifyIndex)
        return orThrow(err("conflict", "it was changed or reverted in the target while it started", { hint }));
      const arrival = arrivalOf(job, allocations, deployment);
      if (arrival.state === "healthy") return undefined;
      if (arrival.state === "failed") orThrow(err("conflict", `${problem}: ${arrival.reason}`, { hint }));
      const [tasks, nowMs] = [arrival.state === "running" ? arrival.tasks : "", this.#context.nowMs()];
      if (tasks !== steady.tasks) steady = { tasks, sinceMs: nowMs };
      return arrival.state === "running" && nowMs >= steady.sinceMs + arrival.steadyMs ? undefined : arrival.reason;
    });
  }

  #awaitPlugin(id: string): Promise<void> {
    return this.#until(`the CSI plugin ${id} is not ready in the target`, "look at its job", async () => {
      const plugin = await this.#move.target.read("plugin.read", CSIPluginListStub, { params: { id } });
      if (!plugin || plugin.nodesHealthy === 0) return "it is healthy on no node";
      return plugin.controllerRequired && plugin.controllersHealthy === 0 ? "it has no healthy controller" : undefined;
    });
  }

  /** Polls `obstacle` until it returns undefined. After Ctrl-C, its next read throws. */
  async #until(problem: string, hint: string, obstacle: () => Promise<string | undefined>): Promise<void> {
    const { nowMs, sleep } = this.#context;
    const { timeoutMs } = this.#move;
    const endMs = nowMs() + timeoutMs;
    for (let delayMs = POLL_FIRST_MS; ; delayMs = Math.min(delayMs * 1.5, POLL_MS_MAX)) {
      const reason = await obstacle();
      if (reason === undefined) return;
      if (nowMs() >= endMs)
        orThrow(err("timeout", `${problem} after ${formatDuration(timeoutMs * 1e6)}: ${reason}`, { hint }));
      await sleep(delayMs);
    }
  }
}

function about({ id, namespace }: Job, query: Readonly<Record<string, number>> = {}) {
  return { params: { id }, query: { ...query, namespace } };
}
