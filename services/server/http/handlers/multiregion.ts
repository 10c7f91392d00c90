/** Turns requests about a job that runs in several regions into rollouts. */
import { err, ok, type Result } from "#core/base";
import { listed, multiregionProblems, regionStrategyOf, sharedDraft } from "#core/jobspec";
import {
  failureModes,
  Job,
  JOB_REGIONS_MAX,
  type JobDraft,
  Multiregion,
  ownPartOf,
  RolloutProgress,
  targetsOf,
} from "#core/model";
import type { JobWish, RolloutRequest } from "#core/rollout";
import { ref, struct } from "#core/schema";
import type { Store } from "#core/store";
import { decodeJson, encodeJson, encodeJsonDraft, jsonReader } from "#core/wire";
import { credentialOf, type Deregistration, type Registered } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { indexHeaders } from "../read.ts";
import { failed, json } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";
import { submitterOf } from "./submitter.ts";

const readDraft = jsonReader(Job, "draft");
const JobRegions = struct("Job", { multiregion: ref(1, () => Multiregion, { nullable: true }) });

type Options = Pick<JobWish, "submission" | "preserveCounts" | "preserveResources" | "policyOverride" | "evalPriority">;

interface RegionalRegistration extends Options {
  readonly job: unknown;
  readonly namespace: string;
  readonly enforceIndex: boolean;
  readonly jobModifyIndex: number;
  /** The token that `job plan` prints for a multi-region job, or an empty string. */
  readonly checkToken: string;
}

/** Returns the other regions that run a job together with this one. */
function peerRegionsOf({ rollouts }: Store, namespace: string, jobId: string): string[] {
  const record = rollouts.get(namespace, jobId);
  if (!record?.rollout || ownPartOf(record)?.isLeaving || !rollouts.newestJob(namespace, jobId)?.multiregion) return [];
  return targetsOf(record.rollout).flatMap(({ name }) => (name === record.region ? [] : name));
}

/** Whether a job that is submitted without a `multiregion` block ends a rollout, or replaces a job of several regions. */
export function endsMultiregion(store: Store, namespace: string, jobId: string): boolean {
  return Boolean(store.rollouts.get(namespace, jobId)?.staged) || peerRegionsOf(store, namespace, jobId).length > 0;
}

/** Returns a warning for each region that the job no longer lists, because registering the job would stop it there. */
export function removalWarnings(store: Store, { namespace, id, multiregion }: Job): string[] {
  return peerRegionsOf(store, namespace, id)
    .filter((peer) => !multiregion?.regions?.some(({ name }) => name === peer))
    .map((peer) => `The job no longer lists region ${JSON.stringify(peer)}, and will be stopped there`);
}

/** An unknown region is no error, because a job may be validated before all its regions have joined. */
export function unknownRegionWarnings(job: unknown, known: readonly string[]): string[] {
  const read = decodeJson(JobRegions, job);
  const regions = (read.ok && read.value.multiregion?.regions) || [];
  return regions
    .slice(0, JOB_REGIONS_MAX)
    .filter(({ name }) => name !== "" && !known.includes(name))
    .map(
      ({ name }) =>
        `Region ${JSON.stringify(name)} is not known, so the job would be refused. The known regions are ${known.join(", ")}`,
    );
}

export async function registerInRegions(
  sent: RegionalRegistration,
  operation: "register" | "revert",
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Result<Registered>> {
  const read = readDraft(sent.job);
  if (!read.ok) return read;
  const problems = multiregionProblems(read.value);
  if (problems.length > 0) return err("invalid", listed(problems));
  const { namespace, submission, preserveResources, evalPriority } = sent;
  const original = originalOf(ports.state.store(), namespace, read.value);
  const draft = original ? sharedDraft(read.value, original) : read.value;
  const targets = draft.multiregion?.regions?.map(({ name }) => name) ?? [ports.region];
  const checkIndexes = checkIndexesOf(sent, targets, ports.region);
  if (!checkIndexes.ok) return checkIndexes;
  const policyOverride = submitterOf(request, sent.policyOverride).overridesIn(namespace);
  if (!policyOverride.ok) return policyOverride;
  // `job start` submits a copy of the stopped job. Each region then keeps the counts to which it was scaled.
  const preserveCounts = sent.preserveCounts || (operation === "register" && original?.stop === true);
  const options = { submission, preserveCounts, preserveResources, evalPriority, policyOverride: policyOverride.value };
  const wish = { namespace, jobId: draft.id ?? "", operation, job: encodeJsonDraft(Job, draft), ...options };
  const { maxParallel, onFailure } = regionStrategyOf(draft);
  const strategy = { maxParallel, onFailure: failureModes.find((mode) => mode === onFailure) ?? "" };
  const rollout = { targets, ...strategy, noShutdownDelay: false, checkIndexes: checkIndexes.value };
  return submit(wish, rollout, request, ports);
}

/** Returns the stored version from which a submitted job was copied, or undefined if the job is not a copy. */
function originalOf(store: Store, namespace: string, { id, version, createIndex }: JobDraft): Job | undefined {
  const stored = store.jobVersion(namespace, id ?? "", version ?? 0);
  return stored?.createIndex === createIndex ? stored : undefined;
}

/**
 * Returns the modify index that the job must have in each region. A check token lists one for every region. Without a
 * token, the index applies only to this region, except that 0 requires the job to be new in all regions.
 */
function checkIndexesOf(
  { checkToken, enforceIndex, jobModifyIndex }: RegionalRegistration,
  targets: readonly string[],
  own: string,
): Result<ReadonlyMap<string, number>> {
  if (checkToken === "") {
    const regions = jobModifyIndex === 0 ? targets : [own];
    return ok(new Map(enforceIndex ? regions.map((region) => [region, jobModifyIndex]) : []));
  }
  const pairs = checkToken.split(",").map((pair) => pair.split("="));
  const indexes = new Map(pairs.map(([region = "", index]) => [region, Number(index)]));
  if (indexes.size === targets.length && targets.every((region) => Number.isSafeInteger(indexes.get(region))))
    return ok(indexes);
  return err("bad_request", `The check token does not name exactly the regions of the job: ${targets.join(", ")}`, {
    field: "CheckToken",
    hint: "plan the job again, and use the token that the plan prints",
  });
}

/**
 * Whether a global stop of the job concerns other regions. It still does after the job was purged only from this one.
 */
export function hasRegions({ rollouts }: Store, namespace: string, jobId: string): boolean {
  const record = rollouts.get(namespace, jobId);
  if (!record?.rollout) return false;
  const isShared = targetsOf(record.rollout).length > 1 && !ownPartOf(record)?.isLeaving;
  return isShared || rollouts.newestJob(namespace, jobId)?.multiregion !== null;
}

export function stopInRegions(
  { purge, noShutdownDelay, ...stop }: Deregistration,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Result<Registered>> {
  const unused = { job: "", submission: null, preserveCounts: false, preserveResources: false, policyOverride: false };
  const rollout = { targets: [], maxParallel: 0, onFailure: "" as const, noShutdownDelay, checkIndexes: new Map() };
  return submit({ ...stop, ...unused, operation: purge ? "purge" : "stop" }, rollout, request, ports);
}

async function submit(
  wish: Omit<JobWish, "credential">,
  rollout: Omit<RolloutRequest, "wish">,
  request: ApiRequest,
  { jobs, regionalJobs, rollouts, state }: HttpPorts,
): Promise<Result<Registered>> {
  const refusal = jobs.refusePriority(wish.evalPriority);
  if (refusal) return refusal;
  const credential = credentialOf(state.store(), request.caller);
  const accepted = await rollouts.submit({ ...rollout, wish: { ...wish, credential } }, (own) =>
    regionalJobs.vet(own, request.caller, submitterOf(request).onVerdict),
  );
  if (!accepted.ok) return accepted;
  return ok({ ...accepted.value, evalCreateIndex: accepted.value.evalId === "" ? 0 : accepted.value.index });
}

/**
 * Returns the progress of a job's rollout. Blocking queries are not supported, because other regions supply the data.
 */
const progress: Handler = async ({ namespace, params }, ports) => {
  const jobId = params["id"] ?? "";
  const index = ports.state.store().rollouts.get(namespace, jobId)?.modifyIndex ?? 0;
  const found = await ports.rollouts.progress(namespace, jobId);
  if (found) return json(encodeJson(RolloutProgress, found), indexHeaders(index, ports));
  const hint = "only a job with a multiregion block has a rollout; `drover job deployments` lists its deployments";
  return failed(err("not_found", "rollout not found", { hint }).failure);
};

export const multiregionHandlers = { "job.rollout": progress } satisfies Partial<Handlers>;
