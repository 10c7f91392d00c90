import { deploymentStatuses, Rollout, RolloutClaim } from "#core/model";
import { type InferFields, int, list, ref, struct, type Struct, text, word } from "#core/schema";

const rolloutBasisFields = {
  /** The index of the region's state when it was inspected. */
  index: int(1),
  /** The index of the newest version of the job, which may be a staged one. It is 0 if there is no job. */
  jobModifyIndex: int(2),
  rolloutId: text(3),
  claimIds: list(4, text),
};
/** The state that a job had in a region when the coordinator inspected it, and on which the decision is based. */
export interface RolloutBasis extends InferFields<typeof rolloutBasisFields> {}
export const RolloutBasis: Struct<RolloutBasis> = struct("RolloutBasis", rolloutBasisFields);

const rolloutPrepareFields = {
  region: text(1),
  claim: ref(2, () => RolloutClaim),
  basis: ref(3, () => RolloutBasis),
};
/** Stores a claim, unless the job has changed since the region was inspected. */
export interface RolloutPrepare extends InferFields<typeof rolloutPrepareFields> {}
export const RolloutPrepare: Struct<RolloutPrepare> = struct("RolloutPrepare", rolloutPrepareFields);

const rolloutNameFields = { namespace: text(1), jobId: text(2), id: text(3) };
export interface RolloutName extends InferFields<typeof rolloutNameFields> {}
export const RolloutName: Struct<RolloutName> = struct("RolloutName", rolloutNameFields);

const rolloutLearnFields = {
  /** A committed rollout, with what the sender knows about its regions. */
  rollout: ref(1, () => Rollout),
  deploymentId: text(2),
  evaluationId: text(3),
  trackedVersions: int(4),
};
export interface RolloutLearn extends InferFields<typeof rolloutLearnFields> {}

const rolloutAdvanceFields = {
  namespace: text(1),
  jobId: text(2),
  /** The entry does nothing unless the record still has this index, and the deployment still has the status `from`. */
  modifyIndex: int(3),
  from: word(4, deploymentStatuses),
  /** If this equals `from`, the entry only copies the status of the deployment to the record. */
  status: word(5, deploymentStatuses),
  statusDescription: text(6),
  revertTo: int(7, { nullable: true }),
  evaluationId: text(8),
  trackedVersions: int(9),
};
/** Moves this region's part of a rollout to its next status. */
export interface RolloutAdvance extends InferFields<typeof rolloutAdvanceFields> {}

const rolloutRemoveFields = { namespace: text(1), jobId: text(2), modifyIndex: int(3) };
export interface RolloutRemove extends InferFields<typeof rolloutRemoveFields> {}

export const rolloutCommandTypes = {
  rolloutPrepare: { number: 320, payload: RolloutPrepare },
  rolloutRelease: { number: 321, payload: RolloutName },
  rolloutLearn: { number: 322, payload: struct("RolloutLearn", rolloutLearnFields) },
  rolloutAdvance: { number: 323, payload: struct("RolloutAdvance", rolloutAdvanceFields) },
  rolloutRemove: { number: 324, payload: struct("RolloutRemove", rolloutRemoveFields) },
} as const;
