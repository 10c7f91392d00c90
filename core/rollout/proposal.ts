/** Decides whether a submission becomes a rollout, from the answers of all regions that it concerns. */
import { err, type Failure, ok, type Result, retryClass } from "#core/base";
import { rolloutBasisOf, type RolloutPrepare } from "#core/fsm";
import { isDeploymentActive, partOf, type Rollout, RolloutRegion, targetsOf } from "#core/model";
import { empty } from "#core/schema";
import { hasSameSpec, type Store } from "#core/store";
import type { Inspection, JobWish, VettedJob } from "./messages.ts";
import type { RolloutRequest } from "./request.ts";

/** The answers of the regions so far, by their names. */
export type Survey = ReadonlyMap<string, Result<Inspection>>;

export interface Proposal {
  readonly rollout: Rollout;
  /**
   * The claims to store, the coordinator's first. There are none if the job is unchanged, and `rollout` is then the
   * existing rollout.
   */
  readonly prepares: readonly RolloutPrepare[];
  readonly warnings: readonly string[];
}

export function inspectionOf(store: Store, { namespace, jobId }: JobWish, vetted: VettedJob): Inspection {
  const { rollouts } = store;
  const [record, newest] = [rollouts.get(namespace, jobId), rollouts.newestJob(namespace, jobId)];
  const isFromRollout = newest !== undefined && newest.version === record?.rollout?.version;
  return {
    vetted,
    basis: rolloutBasisOf(store, namespace, jobId),
    highestVersion: rollouts.highestVersion(namespace, jobId),
    isUnchanged: isFromRollout && vetted.job !== null && hasSameSpec(newest, vetted.job),
    isRunning: newest !== undefined && newest.multiregion !== null && !newest.stop,
    rollout: record?.rollout ?? null,
    claimed: (record?.claims ?? []).map(({ rollout }) => rollout),
  };
}

/**
 * Returns the regions that have not been asked yet, although the job is to run there or may still run there. A region
 * that an earlier rollout told to leave is skipped once it is no longer among the `known` regions of the federation.
 */
export function regionsToAsk(request: RolloutRequest, own: string, survey: Survey, known: readonly string[]): string[] {
  const former = earlierRollouts(survey).flatMap((rollout) => {
    const isStop = targetsOf(rollout).length === 0;
    const mayHaveJob = (part: RolloutRegion): boolean =>
      !part.isLeaving || (known.includes(part.name) && (isStop || isDeploymentActive(part)));
    return (rollout.regions ?? []).filter(mayHaveJob).map(({ name }) => name);
  });
  return [...new Set([own, ...request.targets, ...former])].filter((name) => !survey.has(name));
}

function earlierRollouts(survey: Survey): Rollout[] {
  return [...answersOf(survey).values()].flatMap(({ rollout, claimed }) => [rollout ?? [], claimed ?? []].flat());
}

function answersOf(survey: Survey): Map<string, Inspection> {
  return new Map([...survey].flatMap(([name, answer]) => (answer.ok ? [[name, answer.value] as const] : [])));
}

/**
 * Builds a rollout and its claims from the answers of the regions. It fails with the code `conflict` if another change
 * is in progress, in which case it is worth trying again.
 */
export function proposalOf(request: RolloutRequest, survey: Survey, own: string, id: string): Result<Proposal> {
  const answers = answersOf(survey);
  const refusal = refusalIn(request, survey, own) ?? rivalIn(answers) ?? indexMismatchIn(request, answers);
  if (refusal) return refusal;
  const { wish, targets, maxParallel, onFailure, noShutdownDelay } = request;
  const leaving = [...survey.keys()].filter((name) => !targets.includes(name)).sort();
  const warnings = [...regionWarnings(answers), ...leaving.flatMap((name) => leaveWarning(request, name, answers))];
  const same = sameRollout(request, answers);
  if (same) return ok({ rollout: same, prepares: [], warnings });
  const rollout: Rollout = {
    id,
    namespace: wish.namespace,
    jobId: wish.jobId,
    version: Math.max(...[...answers.values()].map(({ highestVersion }) => highestVersion)) + 1,
    coordinator: own,
    regions: [...targets, ...leaving].map((name) => newPart(request, name, survey)),
    maxParallel,
    onFailure,
    evalPriority: wish.evalPriority,
    noShutdownDelay,
    isAuthorized: wish.credential.kind !== "unchecked",
  };
  const prepares = [...answers]
    .map(([region, { vetted, basis }]) => ({ region, basis, claim: { rollout, ...vetted } }))
    .toSorted((one, other) => Number(other.region === own) - Number(one.region === own));
  return ok({ rollout, prepares, warnings });
}

/** Returns the first failure that aborts the submission. Only a region where the job is to stop may be unreachable. */
function refusalIn({ targets }: RolloutRequest, survey: Survey, own: string): Result<never> | undefined {
  for (const [name, answer] of survey) {
    const mayBeAway = name !== own && !targets.includes(name);
    if (!answer.ok && !(mayBeAway && isSilence(answer.failure))) return refusedBy(name, answer.failure);
  }
  return undefined;
}

function isSilence({ code }: Failure): boolean {
  return retryClass(code) !== "never" || code === "cancelled";
}

/** Describes why a region has prevented a rollout. */
export function refusedBy(region: string, reason: Failure): Result<never> {
  const name = JSON.stringify(region);
  if (isSilence(reason)) {
    // The hint of a `no_path` failure helps the user to distinguish a misspelt region name from an outage.
    const cause = (reason.code === "no_path" && reason.hint) || "`drover server members` shows the known regions";
    return err("unavailable", `Region ${name} does not answer, so no region was changed: ${reason.message}`, {
      hint: `${cause}; if the name is right, try again later, or remove the region from the multiregion block`,
    });
  }
  // Clients recognise a denial by its exact message.
  if (reason.code === "denied") return err("denied", reason.message, { hint: `in region ${name}: ${reason.hint}` });
  const message = `Region ${name} refuses the job, so no region was changed: ${reason.message}`;
  return err(reason.code, message, { hint: reason.hint });
}

/**
 * Returns a conflict if a region holds a claim for another rollout. A claim whose coordinator does not answer is
 * ignored, because the new rollout gets a higher version and supersedes it.
 */
function rivalIn(answers: ReadonlyMap<string, Inspection>): Result<never> | undefined {
  const claimed = [...answers.values()].flatMap((answer) => answer.claimed ?? []);
  const rival = claimed.find(({ coordinator }) => answers.has(coordinator));
  if (!rival) return undefined;
  const message = `Somebody else is changing the job in region ${JSON.stringify(rival.coordinator)}`;
  return err("conflict", message, { hint: "look at the job, and submit it again" });
}

/** Refuses a job whose modify index in some region is not the one that the user has planned with. */
function indexMismatchIn(
  { checkIndexes }: RolloutRequest,
  answers: ReadonlyMap<string, Inspection>,
): Result<never> | undefined {
  for (const [region, expected] of checkIndexes) {
    const found = answers.get(region)?.basis.jobModifyIndex ?? 0;
    if (found === expected) continue;
    const fault = expected === 0 ? "already exists" : `exists with conflicting job modify index: ${found}`;
    const message = `Enforcing job modify index ${expected}: job ${found === 0 ? "does not exist" : fault}`;
    return err("invalid", `${message} in region ${JSON.stringify(region)}`, { hint: "plan the job again" });
  }
  return undefined;
}

/** Returns the rollout that has already brought this job to all its regions, if there is one. */
function sameRollout({ targets }: RolloutRequest, answers: ReadonlyMap<string, Inspection>): Rollout | undefined {
  const first = answers.get(targets[0] ?? "")?.rollout ?? undefined;
  const isSettled = ([name, { isUnchanged, isRunning, rollout, claimed }]: [string, Inspection]): boolean =>
    !claimed?.length && (targets.includes(name) ? isUnchanged && rollout?.id === first?.id : !isRunning);
  return [...answers].every(isSettled) ? first : undefined;
}

function newPart({ targets, wish }: RolloutRequest, name: string, survey: Survey): RolloutRegion {
  const answer = survey.get(name);
  const part = empty(RolloutRegion, { name, isLeaving: !targets.includes(name), purges: wish.operation === "purge" });
  if (answer?.ok) {
    const statusDescription = "Waiting for the region to confirm the change";
    return { ...part, replaces: [answer.value.basis.rolloutId], status: "initializing", statusDescription };
  }
  const earlier = earlierRollouts(survey).flatMap((rollout) => {
    const known = partOf(rollout, name);
    return known ? [{ ...known, ids: [rollout.id, ...(known.replaces ?? [])] }] : [];
  });
  return {
    ...part,
    purges: part.purges || earlier.some((known) => known.purges && isDeploymentActive(known)),
    replaces: bounded([...new Set(earlier.flatMap(({ ids }) => ids))]),
    status: "pending",
    statusDescription: "Job will be stopped when the region answers again",
  };
}

/** The maximum number of ids in `replaces`, which lists the earlier rollouts that an unreachable region may have. */
const REPLACED_MAX = 16;

/** Keeps the newest and the oldest ids. A region that has been away for many rollouts has one of the oldest. */
function bounded(ids: readonly string[]): readonly string[] {
  return ids.length <= REPLACED_MAX ? ids : [...ids.slice(0, REPLACED_MAX / 2), ...ids.slice(-REPLACED_MAX / 2)];
}

/** Merges the warnings of the regions. A warning that only some regions give is prefixed with their names. */
function regionWarnings(answers: ReadonlyMap<string, Inspection>): string[] {
  const targets = [...answers].filter(([, { vetted }]) => vetted.job !== null);
  return [...new Set(targets.flatMap(([, { vetted }]) => vetted.warnings ?? []))].map((warning) => {
    const names = targets.filter(([, { vetted }]) => vetted.warnings?.includes(warning)).map(([name]) => name);
    return names.length === targets.length ? warning : `In ${names.join(", ")}: ${warning}`;
  });
}

function leaveWarning({ targets }: RolloutRequest, name: string, answers: ReadonlyMap<string, Inspection>): string[] {
  const [answer, region] = [answers.get(name), JSON.stringify(name)];
  if (!answer) return [`Region ${region} does not answer. The job is stopped there when it answers again`];
  return answer.isRunning && targets.length > 0
    ? [`The job no longer lists region ${region}, and is stopped there`]
    : [];
}
