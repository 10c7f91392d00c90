import { err, ok, type Result } from "#core/base";
import { DesiredTransition, isParent, type Job, type JobSummary, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { hasSameSpec, type Store } from "#core/store";
import { putEvaluation } from "./apply-evaluations.ts";
import { isBuiltInPool } from "./apply-pools.ts";
import { countChild, countOrphans, followSchedule } from "./children.ts";
import type { JobDeregister, JobRegister } from "./commands.ts";
import { nextLocalVersion, withdraw } from "./local-changes.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { cancelDeployment, STOPPED, SUPERSEDED } from "./put-deployment.ts";
import { emptySummary, withGroups } from "./summary.ts";

/** Stores a job and the evaluation that will schedule it. An unchanged job gets no new version. */
export function applyJobRegister(applying: Applying, command: JobRegister): Result<Outcome> {
  const { store } = applying;
  const existing = store.job(command.job.namespace, command.job.id);
  const refusal = refuseByIndex(command, existing) ?? refuseByPlace(store, command.job);
  if (refusal !== undefined) return err("invalid", refusal);
  const sent = existing ? keepPolicyIds(command.job, existing) : command.job;
  const wanted = existing ? withPreserved({ ...command, job: sent }, existing) : sent;
  const isUnchanged = existing !== undefined && hasSameSpec(existing, sent) && !existing.stop;
  const job = isUnchanged ? existing : storeLocalVersion(applying, wanted, command);
  // The evaluation records the index of the job write that caused it. An unchanged job was not written, so the index is
  // 0.
  putEvaluation(applying, command.evaluation, isUnchanged ? 0 : job.modifyIndex);
  applying.touchJob(job.namespace, job.id);
  return ok({ jobModifyIndex: job.jobModifyIndex });
}

function refuseByIndex({ enforceIndex, jobModifyIndex }: JobRegister, existing: Job | undefined): string | undefined {
  if (!enforceIndex) return undefined;
  const prefix = `Enforcing job modify index ${jobModifyIndex}: job`;
  if (jobModifyIndex === 0) return existing ? `${prefix} already exists` : undefined;
  if (!existing) return `${prefix} does not exist`;
  if (existing.jobModifyIndex === jobModifyIndex) return undefined;
  return `${prefix} exists with conflicting job modify index: ${existing.jobModifyIndex}`;
}

/**
 * Refuses a job whose namespace or node pool does not exist. Both existed when the request was checked, but an earlier
 * log entry may have deleted them since.
 */
export function refuseByPlace({ namespaces, nodePools }: Store, { namespace, nodePool }: Job): string | undefined {
  if (namespace !== "default" && !namespaces.get(namespace))
    return `job is in nonexistent namespace ${JSON.stringify(namespace)}`;
  if (nodePool === "" || isBuiltInPool(nodePool) || nodePools.get(nodePool)) return undefined;
  return `job is in nonexistent node pool ${JSON.stringify(nodePool)}`;
}

/** Keeps the ID of each group's existing scaling policy, instead of the new ID that every registration generates. */
function keepPolicyIds(job: Job, existing: Job): Job {
  const known = new Map((existing.taskGroups ?? []).map(({ name, scaling }) => [name, scaling?.id]));
  const groups = job.taskGroups?.map((group) => {
    const id = known.get(group.name);
    return group.scaling && id ? { ...group, scaling: { ...group.scaling, id } } : group;
  });
  return { ...job, taskGroups: groups ?? null };
}

/** Keeps the counts or the resources of the existing job if the registration asks for that. */
export function withPreserved(
  { job, preserveCounts, preserveResources }: Pick<JobRegister, "job" | "preserveCounts" | "preserveResources">,
  existing: Job,
): Job {
  if (!preserveCounts && !preserveResources) return job;
  const known = new Map((existing.taskGroups ?? []).map((group) => [group.name, group]));
  const groups = (job.taskGroups ?? []).map((group) => {
    const before = known.get(group.name);
    if (!before) return group;
    const counted = preserveCounts ? { ...group, count: before.count } : group;
    return preserveResources ? keepResources(counted, before) : counted;
  });
  return { ...job, taskGroups: groups };
}

function keepResources(group: TaskGroup, before: TaskGroup): TaskGroup {
  const known = new Map((before.tasks ?? []).map((task) => [task.name, task.resources]));
  return {
    ...group,
    tasks: (group.tasks ?? []).map((task) => ({ ...task, resources: known.get(task.name) ?? task.resources })),
  };
}

function asStored(job: Job, existing: Job | undefined, { index, timeMs }: Applying): Job {
  return {
    ...job,
    createIndex: existing?.createIndex ?? index,
    modifyIndex: index,
    jobModifyIndex: index,
    status: existing?.status ?? "pending",
    statusDescription: "",
    stable: false,
    versionTag: null,
    submitTimeMs: timeMs,
  };
}

type Keeping = Pick<JobRegister, "submission" | "trackedVersions">;

/** Stores a changed job as its next version. */
export function storeChange(applying: Applying, changed: Job, trackedVersions: number): void {
  storeLocalVersion(applying, changed, { submission: null, trackedVersions });
}

function storeLocalVersion(applying: Applying, job: Job, keeping: Keeping): Job {
  const version = nextLocalVersion(applying.store, job.namespace, job.id);
  withdraw(applying, job.namespace, job.id, SUPERSEDED);
  return storeVersion(applying, { ...job, version }, keeping);
}

/** Stores a job under the version number on which its regions have agreed. */
export function storeAgreedVersion(applying: Applying, job: Job, keeping: Keeping): Job {
  const existing = applying.store.job(job.namespace, job.id);
  return storeVersion(applying, existing ? keepPolicyIds(job, existing) : job, keeping);
}

function storeVersion(applying: Applying, wanted: Job, command: Keeping): Job {
  const { store, index } = applying;
  const existing = store.job(wanted.namespace, wanted.id);
  const job = asStored(wanted, existing, applying);
  store.putJob(job);
  cancelDeployment(applying, job.namespace, job.id, SUPERSEDED);
  const summary = store.summary(job.namespace, job.id);
  const next = summary ? withGroups(summary, job) : newSummary(store, job, index);
  if (next !== summary) store.putSummary({ ...next, modifyIndex: index });
  if (!existing) countChild(applying, job, "", job.status);
  followSchedule(applying, job, existing);
  if (command.submission) {
    const { namespace, id: jobId, version } = job;
    store.putSubmission({ ...command.submission, namespace, jobId, version, jobModifyIndex: index });
  }
  pruneVersions(store, job, command.trackedVersions);
  return job;
}

function newSummary(store: Store, job: Job, index: number): JobSummary {
  const summary = emptySummary(job, index);
  return isParent(job) ? { ...summary, children: countOrphans(store, job) } : summary;
}

/**
 * Deletes old versions of a job. A version is kept if it is among the newest, has a tag, or is run by an allocation.
 * The current version is kept even if the configuration asks for none.
 */
export function pruneVersions(store: Store, { namespace, id }: Job, tracked: number): void {
  for (const version of store.versionsOf(namespace, id).slice(Math.max(1, tracked)))
    if (version.versionTag === null && !store.allocations.isVersionUsed(version)) store.deleteJobVersion(version);
}

export function applyJobDeregister(applying: Applying, command: JobDeregister): Result<Outcome> {
  const job = applying.store.job(command.namespace, command.jobId);
  if (!job) return ok({ jobModifyIndex: 0 });
  stopJob(applying, job, command);
  withdraw(applying, job.namespace, job.id, STOPPED);
  return ok({ jobModifyIndex: applying.index });
}

export function stopJob(applying: Applying, job: Job, command: Omit<JobDeregister, "namespace" | "jobId">): void {
  const { store, index } = applying;
  if (command.noShutdownDelay) skipShutdownDelay(store, job);
  if (command.purge) deleteJob(applying, job);
  else {
    store.deletePeriodicLaunch(job.namespace, job.id);
    const version = nextLocalVersion(store, job.namespace, job.id);
    const next = { version, modifyIndex: index, jobModifyIndex: index, versionTag: null };
    store.putJob({ ...job, stop: true, ...next });
    const submission = store.submission(job.namespace, job.id, job.version);
    if (submission) store.putSubmission({ ...submission, version: next.version, jobModifyIndex: index });
    if (command.trackedVersions > 0) pruneVersions(store, job, command.trackedVersions);
  }
  cancelDeployment(applying, job.namespace, job.id, STOPPED);
  putEvaluation(applying, command.evaluation, index);
  if (!command.purge) applying.touchJob(job.namespace, job.id);
}

/** Marks the live allocations of a job to skip their shutdown delay. Nodes get the mark together with the stop. */
function skipShutdownDelay(store: Store, { namespace, id }: Job): void {
  for (const slot of store.allocations.ofJob(namespace, id)) {
    if (!store.allocations.isLiveAt(slot)) continue;
    const before = store.controlAt(slot).desiredTransition ?? empty(DesiredTransition);
    store.changeAllocationControl(slot, { desiredTransition: { ...before, noShutdownDelay: true } });
  }
}

/** Removes a job with everything that belongs to it. Its allocations and evaluations are collected later. */
export function deleteJob(applying: Applying, job: Job): void {
  const { volumes } = applying.store;
  for (const claim of volumes.claimsOfJob(job.namespace, job.id)) volumes.deleteClaim(claim);
  applying.store.deleteJob(job.namespace, job.id);
  countChild(applying, job, job.status, "");
}
