/** Declares what regions send each other. Every message may be lost, delayed or repeated. */
import { RolloutBasis, RolloutName, RolloutPrepare } from "#core/fsm";
import { Job, JobSubmission, RegionProgress, Rollout } from "#core/model";
import { bool, type InferFields, int, list, ref, struct, type Struct, text, word } from "#core/schema";

const credentialFields = {
  /** A `local` caller is a local token, a task or a node. It has no permissions in other regions. */
  kind: word(1, ["unchecked", "anonymous", "global", "local"]),
  /** The hash of the secret of a global token. */
  secretHash: text(2),
};
/** Identifies the caller. Each region looks up the permissions in its own copy of the tokens and policies. */
export interface RegionCredential extends InferFields<typeof credentialFields> {}
const RegionCredential: Struct<RegionCredential> = struct("RegionCredential", credentialFields);

const wishFields = {
  namespace: text(1),
  jobId: text(2),
  operation: word(3, ["register", "revert", "stop", "purge"]),
  /** The job as JSON, before any region's own values are applied. It is empty if the job is to stop in the region. */
  job: text(4),
  submission: ref(5, () => JobSubmission, { nullable: true }),
  preserveCounts: bool(6),
  preserveResources: bool(7),
  policyOverride: bool(8),
  evalPriority: int(9),
  credential: ref(10, () => RegionCredential),
};
/** The change that a user asks one region to make. */
export interface JobWish extends InferFields<typeof wishFields> {}

const vettedFields = {
  /** The job as the region would store it, or null if it is to stop there. */
  job: ref(1, () => Job, { nullable: true }),
  submission: ref(2, () => JobSubmission, { nullable: true }),
  warnings: list(3, text),
};
/** The job and the warnings that result when a region has checked and accepted a wish. */
export interface VettedJob extends InferFields<typeof vettedFields> {}
const VettedJob: Struct<VettedJob> = struct("VettedJob", vettedFields);

const inspectionFields = {
  vetted: ref(1, () => VettedJob),
  basis: ref(2, () => RolloutBasis),
  highestVersion: int(3),
  /** Whether the newest rollout has brought exactly this job to the region. */
  isUnchanged: bool(4),
  /** Whether the region runs a multi-region job of this name. */
  isRunning: bool(5),
  rollout: ref(6, () => Rollout, { nullable: true }),
  claimed: list(
    7,
    ref.of(() => Rollout),
  ),
};
/** A region's answer to a wish. The region writes nothing when it answers. */
export interface Inspection extends InferFields<typeof inspectionFields> {}

const syncRequestFields = {
  rollout: ref(1, () => Rollout),
  /** If this is false, the sender has only a claim, and asks the coordinator what has become of it. */
  isCommitted: bool(2),
};
export interface SyncRequest extends InferFields<typeof syncRequestFields> {}

const syncAnswerFields = {
  /** The newest committed rollout of the job in the answering region. */
  rollout: ref(1, () => Rollout, { nullable: true }),
  /** Whether the region may still take part in the rollout that it was asked about. */
  isUndecided: bool(2),
};
export interface SyncAnswer extends InferFields<typeof syncAnswerFields> {}

const Done = struct("RolloutDone", {});
const ProgressAnswer = struct("ProgressAnswer", { progress: ref(1, () => RegionProgress, { nullable: true }) });

export const rolloutMessages = {
  inspect: {
    name: "rollout.inspect",
    request: struct("JobWish", wishFields),
    answer: struct("Inspection", inspectionFields),
  },
  prepare: { name: "rollout.prepare", request: RolloutPrepare, answer: Done },
  release: { name: "rollout.release", request: RolloutName, answer: Done },
  sync: {
    name: "rollout.sync",
    request: struct("SyncRequest", syncRequestFields),
    answer: struct("SyncAnswer", syncAnswerFields),
  },
  progress: { name: "rollout.progress", request: RolloutName, answer: ProgressAnswer },
} as const;
