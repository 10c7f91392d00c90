/** Decides what regions tell each other about a rollout, and what they conclude from the answers. */
import { uuidFrom } from "#core/base";
import { type Command, reactionTo, type RolloutName } from "#core/fsm";
import {
  awaitsApproval,
  awaitsPromotion,
  isDeploymentActive,
  isForgottenReport,
  isNewerReport,
  ownPartOf,
  partOf,
  RegionProgress,
  type Rollout,
  type RolloutRecord,
  type RolloutRegion,
} from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import type { SyncAnswer, SyncRequest } from "./messages.ts";
import type { RolloutWriting } from "./turns.ts";

/** A request that this region has to send to another one, to report on a rollout or to ask about a claim. */
export interface Exchange {
  readonly region: string;
  readonly request: SyncRequest;
  /** The sequence number of this region's part. When it changes, the exchange is due at once. */
  readonly news: number;
}

interface LearningOptions extends RolloutWriting {
  readonly hasAccessControl: boolean;
}

/** Returns the exchanges that keep a record up to date: one with each peer, and one with the coordinator of each claim. */
export function exchangesOf(record: RolloutRecord): Exchange[] {
  const { rollout, claims } = record;
  const news = ownPartOf(record)?.sequence ?? 0;
  const reports = rollout
    ? (rollout.regions ?? []).map(({ name }) => ({ region: name, request: { rollout, isCommitted: true }, news }))
    : [];
  const questions = (claims ?? []).map((claim) => {
    return { region: claim.rollout.coordinator, request: { rollout: claim.rollout, isCommitted: false }, news: 0 };
  });
  return [...reports, ...questions].filter(({ region }) => region !== record.region);
}

/**
 * Returns the command that records a committed rollout, or undefined if the rollout contains nothing new. A region that
 * was unreachable during the submission has not checked the caller's permissions. With access control, it therefore
 * accepts the rollout only if the coordinator has checked them.
 */
export function commandToLearn(
  store: Store,
  rollout: Rollout,
  { random, trackedVersions, hasAccessControl }: LearningOptions,
): Command | undefined {
  const record = store.rollouts.get(rollout.namespace, rollout.jobId);
  const reaction = reactionTo(store, rollout);
  const isNews = (known: RolloutRegion): boolean => {
    const report = partOf(rollout, known.name) ?? known;
    return known.name === record?.region ? isForgottenReport(report, known) : isNewerReport(report, known);
  };
  const isTrusted = hasClaim(record, rollout.id) || rollout.isAuthorized || !hasAccessControl;
  const isNeeded = reaction === "merge" ? record?.rollout?.regions?.some(isNews) : reaction === "commit" && isTrusted;
  if (!isNeeded) return undefined;
  const ids = { deploymentId: uuidFrom(random), evaluationId: uuidFrom(random) };
  return { name: "rolloutLearn", payload: { rollout, ...ids, trackedVersions } };
}

function hasClaim(record: RolloutRecord | undefined, id: string): boolean {
  return record?.claims?.some(({ rollout }) => rollout.id === id) === true;
}

/** Answers a request after the command from `commandToLearn` has been written. */
export function answerTo(store: Store, { rollout }: SyncRequest): SyncAnswer {
  const record = store.rollouts.get(rollout.namespace, rollout.jobId);
  const isUndecided = hasClaim(record, rollout.id) || reactionTo(store, rollout) === "wait";
  return { rollout: record?.rollout ?? null, isUndecided };
}

/**
 * Returns the commands that follow from the answer to an exchange. The other region may answer that it neither has the
 * rollout nor is undecided about it. If the exchange asked about a claim, this region then releases the claim. If it
 * reported on a committed rollout, this region records the other region's part as cancelled. Such an answer cannot mean
 * that the other region has yet to receive its claim, because a coordinator stores its own claim first, and commits
 * only after all other claims are stored.
 */
export function commandsAfterAnswer(
  store: Store,
  { region, request: { rollout, isCommitted } }: Exchange,
  answer: SyncAnswer,
  writing: LearningOptions,
): Command[] {
  const learned = [(answer.rollout && commandToLearn(store, answer.rollout, writing)) ?? []].flat();
  if (answer.isUndecided || answer.rollout?.id === rollout.id) return learned;
  const { namespace, jobId, id } = rollout;
  if (!isCommitted) return [...learned, { name: "rolloutRelease", payload: { namespace, jobId, id } }];
  const gone = {
    status: "cancelled",
    statusDescription: "Cancelled because the job has changed in this region",
  } as const;
  const regions = (rollout.regions ?? []).map((part) =>
    part.name === region && isDeploymentActive(part) ? { ...part, ...gone } : part,
  );
  return learned.length > 0 ? learned : [commandToLearn(store, { ...rollout, regions }, writing) ?? []].flat();
}

/** Returns the last known progress of `region`. Only the local region's progress is up to date and includes counts. */
export function progressOf(store: Store, { namespace, jobId, id }: RolloutName, region: string): RegionProgress | null {
  const record = store.rollouts.get(namespace, jobId);
  const part = record?.rollout?.id === id ? partOf(record.rollout, region) : undefined;
  if (!part) return null;
  const { isLeaving, deploymentId, status, statusDescription, modifyTimeMs } = part;
  const isAnswering = region === record?.region;
  const known = { region, isLeaving, deploymentId, status, statusDescription, modifyTimeMs, isAnswering };
  const deployment = isAnswering ? store.deployments.get(deploymentId) : undefined;
  if (!deployment) return empty(RegionProgress, known);
  const groups = Object.values(deployment.taskGroups ?? {});
  return {
    ...known,
    status: deployment.status,
    statusDescription: deployment.statusDescription,
    desiredTotal: groups.reduce((sum, state) => sum + state.desiredTotal, 0),
    healthyAllocs: groups.reduce((sum, state) => sum + state.healthyAllocs, 0),
    awaitsPromotion: awaitsPromotion(deployment),
    awaitsApproval: awaitsApproval(deployment),
  };
}
