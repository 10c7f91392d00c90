/** Declares the rollout of a job across regions. docs/decisions/0130-regions-take-turns.md explains the protocol. */
import {
  bool,
  type InferFields,
  instantMs,
  int,
  list,
  openWord,
  ref,
  struct,
  type Struct,
  text,
  word,
} from "#core/schema";
import { JobSubmission } from "./job-submission.ts";
import { Job } from "./job.ts";
import { deploymentStatuses, isDeploymentActive } from "./words.ts";

/** The maximum number of regions in a `multiregion` block. */
export const JOB_REGIONS_MAX = 32;

/** The values of `on_failure`. Without one, a failure ends the rollout in the regions after the failed one. */
export const failureModes = ["", "fail_all", "fail_local"] as const;
export type FailureMode = (typeof failureModes)[number];

const rolloutRegionFields = {
  name: text(1),
  /** The job is stopped in this region instead of being deployed. */
  isLeaving: bool(2),
  /** A leaving region removes the job and its history. */
  purges: bool(3),
  /**
   * The ids of the rollouts that the region may have had before this one. A leaving region that was away stops the job
   * only if it still has one of them, so a late message cannot stop a job that somebody has submitted since.
   */
  replaces: list(4, text),
  /** The id is empty for a job that is not deployed in turns, and until the region has confirmed the rollout. */
  deploymentId: text(5),
  status: word(6, deploymentStatuses),
  statusDescription: text(7),
  /** Counts the changes of the status. Only the region itself increases it. */
  sequence: int(8),
  /** The time of the last change, by the region's own clock. It is only shown, and decides nothing. */
  modifyTimeMs: instantMs(9),
  /** The version has failed in this region, but its deployment ends only when the traffic has moved back. */
  isFailing: bool(10),
};
/** The part of one region in a rollout, as far as it is known. */
export interface RolloutRegion extends InferFields<typeof rolloutRegionFields> {}
export const RolloutRegion: Struct<RolloutRegion> = struct("RolloutRegion", rolloutRegionFields);

const rolloutFields = {
  id: text(1),
  namespace: text(2),
  jobId: text(3),
  version: int(4),
  /** The region that received the job. It alone decides whether the rollout takes place. */
  coordinator: text(5),
  /** The regions of the job in the order of their turns, followed by the leaving regions. */
  regions: list(
    6,
    ref.of(() => RolloutRegion),
  ),
  maxParallel: int(7),
  onFailure: openWord<FailureMode>(8),
  evalPriority: int(9),
  noShutdownDelay: bool(10),
  /** Whether the coordinator has checked a credential that is valid in all regions. */
  isAuthorized: bool(11),
};
/** One change of a job in several regions. A global stop is a rollout in which all regions leave. */
export interface Rollout extends InferFields<typeof rolloutFields> {}
export const Rollout: Struct<Rollout> = struct("Rollout", rolloutFields);

const rolloutClaimFields = {
  rollout: ref(1, () => Rollout),
  /** The job for this region. It is null in a leaving region, and after somebody has changed the job locally. */
  job: ref(2, () => Job, { nullable: true }),
  submission: ref(3, () => JobSubmission, { nullable: true }),
};
/** A region's promise to take part in a rollout if the coordinator commits it. */
export interface RolloutClaim extends InferFields<typeof rolloutClaimFields> {}
export const RolloutClaim: Struct<RolloutClaim> = struct("RolloutClaim", rolloutClaimFields);

const rolloutRecordFields = {
  namespace: text(1),
  jobId: text(2),
  /** The name of the region that keeps this record. */
  region: text(3),
  /** The newest committed rollout. */
  rollout: ref(4, () => Rollout, { nullable: true }),
  /** The version that waits for this region's turn. */
  staged: ref(5, () => Job, { nullable: true }),
  submission: ref(6, () => JobSubmission, { nullable: true }),
  /** There is more than one claim only if the coordinator of an earlier one is unreachable. */
  claims: list(
    7,
    ref.of(() => RolloutClaim),
  ),
  modifyIndex: int(8),
  modifyTimeMs: instantMs(9),
};
/** Everything that a region knows about the rollouts of one job. */
export interface RolloutRecord extends InferFields<typeof rolloutRecordFields> {}
export const RolloutRecord: Struct<RolloutRecord> = struct("RolloutRecord", rolloutRecordFields);

const regionProgressFields = {
  region: text(1),
  isLeaving: bool(2),
  deploymentId: text(3),
  status: word(4, deploymentStatuses),
  statusDescription: text(5),
  modifyTimeMs: instantMs(6),
  /** If this is false, the status is the last known one, and the fields below are unknown. */
  isAnswering: bool(7),
  desiredTotal: int(8),
  healthyAllocs: int(9),
  awaitsPromotion: bool(10),
  awaitsApproval: bool(11, { omitEmpty: true }),
};
export interface RegionProgress extends InferFields<typeof regionProgressFields> {}
export const RegionProgress: Struct<RegionProgress> = struct("RegionProgress", regionProgressFields);

const rolloutProgressFields = {
  id: text(1),
  namespace: text(2),
  jobId: text(3),
  jobVersion: int(4),
  regions: list(
    5,
    ref.of(() => RegionProgress),
  ),
};
/** The state of a job's newest rollout in all its regions, as the API shows it. */
export interface RolloutProgress extends InferFields<typeof rolloutProgressFields> {}
export const RolloutProgress: Struct<RolloutProgress> = struct("RolloutProgress", rolloutProgressFields);

export function partOf({ regions }: Rollout, region: string): RolloutRegion | undefined {
  return regions?.find(({ name }) => name === region);
}

/** Returns the regions that deploy the job, in the order of their turns. */
export function targetsOf({ regions }: Rollout): RolloutRegion[] {
  return (regions ?? []).filter(({ isLeaving }) => !isLeaving);
}

/** Returns the part that the record's own region has in the newest committed rollout. */
export function ownPartOf(record: RolloutRecord | undefined): RolloutRegion | undefined {
  return record?.rollout ? partOf(record.rollout, record.region) : undefined;
}

/** Whether a record has a claim, or a region that is not known to have finished. */
export function isRolloutOpen({ claims, rollout }: RolloutRecord): boolean {
  return (claims ?? []).length > 0 || (rollout?.regions ?? []).some(isDeploymentActive);
}

/**
 * Whether a report about a region is newer than the known one. A report that a region has ended its part is never
 * replaced by one that it is still active.
 */
export function isNewerReport(report: RolloutRegion, known: RolloutRegion): boolean {
  const [hasEnded, hadEnded] = [!isDeploymentActive(report), !isDeploymentActive(known)];
  return hasEnded === hadEnded ? report.sequence > known.sequence : hasEnded;
}

/**
 * Whether another region holds a status report from this region that was lost here when a snapshot was restored. This
 * region must then raise its `sequence` above that report, or the others would ignore its status as outdated.
 */
export function isForgottenReport(report: RolloutRegion, own: RolloutRegion): boolean {
  if (!isDeploymentActive(report) || !isDeploymentActive(own)) return false;
  return report.sequence > own.sequence || (report.sequence === own.sequence && report.status !== own.status);
}
