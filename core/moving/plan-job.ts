import { isBatchJob, isParameterized, isParent, isSystemJob, type Job, type VolumeRequest } from "#core/model";
import { specificationOf } from "./compare.ts";
import { exclusionOf, exclusiveVolumesOf, volumeRequestsOf } from "./exclusive.ts";
import { fitInDrover, fitInNomad } from "./fit.ts";
import { handoverPath, itemKey } from "./inventory.ts";
import type { Situation } from "./situation.ts";
import { hasWork, type MoveStep, withheld, withNotes, writesTarget } from "./step.ts";

type JobStep = MoveStep<"job">;

/** Refines the result of the comparison, which has ignored whether the job is stopped in either region. */
export function planJob(step: JobStep, situation: Situation): MoveStep {
  const { item, existing } = step;
  const job = item.value;
  const isResumed = situation.target.keys.has(itemKey("variable", job.namespace, handoverPath(job)));
  const isActive = !job.stop || isResumed;
  if (job.multiregion) return withheld(step, "blocked", "It runs in several regions. Submit its file with `job run`.");
  if (isActive && isBatchJob(job) && !isParent(job)) {
    const state = job.status === "dead" ? "has finished" : "is left to finish in the source";
    return withheld(step, "skip", `This batch job ${state}. The target would run it again.`);
  }
  if (!isActive && existing && !existing.stop)
    return step.action === "equal"
      ? step
      : withheld(step, "skip", "It is stopped in the source and runs in the target.");
  if (step.action === "conflict") return step;
  const planned = isActive
    ? planActive(step, situation)
    : withNotes(sent(step, true), step.action !== "equal" && "It stays stopped.");
  return hasWork(planned) ? checked(planned as JobStep, situation) : planned;
}

function sent(step: JobStep, stop: boolean): JobStep {
  const action = step.action === "equal" && step.existing?.stop && !stop ? "start" : step.action;
  return { ...step, action, item: { ...step.item, value: { ...specificationOf(step.item.value), stop } } };
}

function planActive(step: JobStep, { options }: Situation): MoveStep {
  const { key, value: job } = step.item;
  if (job.stop)
    return withNotes({ ...sent(step, false), stopsSource: "before" }, "This continues an interrupted handover.");
  // The jobs that are still in the source may depend on its system jobs and storage plugins.
  const servesNodes = (isSystemJob(job) && !isParent(job)) || pluginIdsOf(job).length > 0;
  const mayStop = options.stopsSource && (!servesNodes || options.only.includes(key));
  const option = servesNodes ? `-stop-source -only ${key}` : "-stop-source";
  const exclusion = exclusionOf(job);
  if (mayStop) {
    const stopsSource = exclusion === undefined ? "after" : "before";
    const note = exclusion !== undefined && `It stops in the source first, because ${exclusion}.`;
    return withNotes({ ...sent(step, false), stopsSource }, note);
  }
  if (exclusion === undefined)
    return withNotes(
      sent(step, false),
      options.stopsSource && `It serves the nodes of the source. Stop it last, with ${option}.`,
    );
  if (step.existing && !step.existing.stop)
    return withheld(step, "conflict", `It must not be active in both regions, because ${exclusion}. Use ${option}.`);
  return withNotes(sent(step, true), `It stays stopped in the target, because ${exclusion}. ${option} hands it over.`);
}

export function pluginIdsOf({ taskGroups }: Job): string[] {
  return (taskGroups ?? []).flatMap(({ tasks }) => tasks ?? []).flatMap((task) => task.csiPluginConfig?.id ?? []);
}

/** Adds what the job needs in the target, or blocks it if it cannot work there. */
function checked(step: JobStep, situation: Situation): MoveStep {
  const { key, value: job } = step.item;
  const { source, target, refusals } = situation;
  const fit = target.isDrover ? fitInDrover(job, situation.drivers) : fitInNomad(job);
  const volumes = (job.stop ? [] : volumeRequestsOf(job)).filter(
    (request) => request.type === "csi" || !situation.targetHasHostVolume(request.source),
  );
  const obstacles = [
    ...(writesTarget(step) ? fit.obstacles : []),
    ...(refusals.has(key) ? [`The target refuses it: ${refusals.get(key)}`] : []),
    ...volumes.flatMap((request) => missingVolume(job, request, situation) ?? []),
    ...(step.stopsSource === "before" ? sharedVolumes(job, situation) : []),
  ];
  if (obstacles.length > 0) return withheld(step, "blocked", ...obstacles);
  const needs = [
    itemKey("namespace", job.namespace),
    ...(job.nodePool === "" ? [] : [itemKey("pool", job.nodePool)]),
    ...ownVariablesOf(job).filter((variable) => source.keys.has(variable)),
    ...volumes.flatMap((request) => situation.volumesFor(job, request)).map((volume) => volume.key),
  ];
  const dropped = source.dropped.get(key);
  return withNotes(
    { ...step, needs },
    ...fit.notes,
    dropped !== undefined && `These fields are unknown to this version, and are left out: ${dropped.join(", ")}.`,
    ...(job.stop ? [] : advice(step)),
  );
}

function advice({ item: { value: job }, stopsSource }: JobStep): (string | false)[] {
  const services = (job.taskGroups ?? [])
    .flatMap((group) => [group, ...(group.tasks ?? [])])
    .flatMap((each) => each.services ?? []);
  return [
    services.some(({ provider }) => provider === "nomad") &&
      "Jobs in the source cannot find the services that it registers without Consul.",
    exclusiveVolumesOf(job).some(({ type }) => type === "host") && "The data in its host volumes is not copied.",
    stopsSource !== undefined && isParameterized(job) && "Its callers must dispatch it in the target from now on.",
  ];
}

/** Returns the keys of the variables that the tasks of a job can read without a policy. */
function ownVariablesOf({ namespace, id, taskGroups }: Job): string[] {
  const below = (taskGroups ?? []).flatMap(({ name, tasks }) => [
    [name],
    ...(tasks ?? []).map((task) => [name, task.name]),
  ]);
  return [[], [id], ...below.map((names) => [id, ...names])].map((names) =>
    itemKey("variable", namespace, "nomad/jobs", ...names),
  );
}

function missingVolume(job: Job, request: VolumeRequest, situation: Situation): string | undefined {
  if (request.type !== "host" || situation.volumesFor(job, request).length > 0) return undefined;
  return `No node of the target has the host volume ${JSON.stringify(request.source)}. Create it and copy its data.`;
}

/** Another user would keep the volume busy in the source, and the job would then run in neither region. */
function sharedVolumes(job: Job, situation: Situation): string[] {
  const isOwn = (id: string): boolean => id === job.id || (isParent(job) && id.startsWith(`${job.id}/`));
  const users = exclusiveVolumesOf(job)
    .flatMap((request) => situation.volumesFor(job, request))
    .flatMap(({ value }) => value.allocations ?? [])
    .filter(({ jobId, clientStatus }) => clientStatus === "running" && !isOwn(jobId));
  return [...new Set(users.map(({ jobId }) => jobId))].map(
    (id) => `The job ${JSON.stringify(id)} uses the same volume in the source. Stop that job first.`,
  );
}
