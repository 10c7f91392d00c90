import {
  clientStatuses,
  Deployment,
  desiredStatuses,
  Evaluation,
  Job,
  JobSubmission,
  Node,
  NodeEvent,
  NodeReport,
  nodeStatuses,
  SchedulerConfiguration,
} from "#core/model";
import {
  any,
  bool,
  bytes,
  type DraftFields,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";
import { PlacementBatch } from "#core/store";
import { admissionCommandTypes } from "./admission-policies.ts";
import { csiCommandTypes } from "./csi.ts";
import { meshCommandTypes } from "./mesh.ts";
import { progressiveCommandTypes } from "./progressive-commands.ts";
import { autopilotCommandTypes } from "./autopilot.ts";
import {
  DeploymentHealth,
  DeploymentPromotion,
  DeploymentStatusChange,
  DeploymentTarget,
} from "./deployment-commands.ts";
import {
  AllocationMigration,
  DrainCompletion,
  DrainDeadline,
  NodeDeregister,
  NodeDrain,
  NodeEligibilityChange,
  NodePoolDelete,
  NodePoolPut,
} from "./node-commands.ts";
import { keyringCommandTypes } from "./keyring-commands.ts";
import { AllocationReplace, EvaluationsDelete, SummariesRepair } from "./maintenance-commands.ts";
import { NamespaceDelete, NamespacePut } from "./namespace-commands.ts";
import { restoreCommandTypes } from "./restore-commands.ts";
import { rolloutCommandTypes } from "./rollout-commands.ts";
import { ServiceDelete } from "./service-commands.ts";
import { sharingCommandTypes } from "./sharing-commands.ts";
import { signInCommandTypes } from "./sign-in-commands.ts";
import { timelineCommandTypes } from "./timelines.ts";
import { tokenCommandTypes } from "./token-commands.ts";
import { quotaCommandTypes } from "./quota-commands.ts";
import { variableCommandTypes } from "./variable-commands.ts";
import { volumeCommandTypes } from "./volume-commands.ts";

const jobRegisterFields = {
  job: ref(1, () => Job),
  submission: ref(2, () => JobSubmission, { nullable: true }),
  evaluation: ref(3, () => Evaluation, { nullable: true }),
  /**
   * If set, the job is written only if its current index is `jobModifyIndex`. An index of 0 means that the job must not
   * exist.
   */
  enforceIndex: bool(4),
  jobModifyIndex: int(5),
  preserveCounts: bool(6),
  preserveResources: bool(7),
  trackedVersions: int(8),
};
export interface JobRegister extends InferFields<typeof jobRegisterFields> {}
export const JobRegister: Struct<JobRegister, DraftFields<typeof jobRegisterFields>> = struct(
  "JobRegister",
  jobRegisterFields,
);

const jobDeregisterFields = {
  namespace: text(1),
  jobId: text(2),
  purge: bool(3),
  evaluation: ref(4, () => Evaluation, { nullable: true }),
  noShutdownDelay: bool(5),
  /** The number of job versions to keep. Entries written by older releases of Drover have 0, which keeps all. */
  trackedVersions: int(6),
};
export interface JobDeregister extends InferFields<typeof jobDeregisterFields> {}
export const JobDeregister: Struct<JobDeregister, DraftFields<typeof jobDeregisterFields>> = struct(
  "JobDeregister",
  jobDeregisterFields,
);

const evaluationUpdateFields = {
  evaluations: list(
    1,
    ref.of(() => Evaluation),
  ),
};
export interface EvaluationUpdate extends InferFields<typeof evaluationUpdateFields> {}
export const EvaluationUpdate: Struct<EvaluationUpdate, DraftFields<typeof evaluationUpdateFields>> = struct(
  "EvaluationUpdate",
  evaluationUpdateFields,
);

const stopBatchFields = {
  /** The ids of the allocations, 16 bytes each. */
  ids: bytes(1),
  desiredStatus: word(2, desiredStatuses),
  desiredDescription: text(3),
  /** Set if the servers decide how the allocations ended, because their node can no longer report it. */
  clientStatus: word(4, clientStatuses, { nullable: true }),
  followupEvalId: text(5),
};
/** Allocations that should no longer run, all for the same reason. */
export interface StopBatch extends InferFields<typeof stopBatchFields> {}
export const StopBatch: Struct<StopBatch, DraftFields<typeof stopBatchFields>> = struct("StopBatch", stopBatchFields);

const postponementFields = {
  evalId: text(1),
  /** The ids of the allocations, 16 bytes each. */
  ids: bytes(2),
};
/** Broken allocations that a later evaluation will replace. */
export interface Postponement extends InferFields<typeof postponementFields> {}
export const Postponement: Struct<Postponement, DraftFields<typeof postponementFields>> = struct(
  "Postponement",
  postponementFields,
);

const planResultFields = {
  evalId: text(1),
  namespace: text(2),
  jobId: text(3),
  jobVersion: int(4),
  /** Distinguishes the job from an earlier one with the same name that was purged. */
  jobCreateIndex: int(5),
  deploymentId: text(6),
  stopped: list(
    7,
    ref.of(() => StopBatch),
  ),
  /** The ids of the allocations that continue under this version of the job, 16 bytes each. */
  moved: bytes(8),
  placed: list(
    9,
    ref.of(() => PlacementBatch),
  ),
  /**
   * The finished evaluation and those that follow from it. They are written only if every placement could be applied.
   */
  evaluations: list(
    10,
    ref.of(() => Evaluation),
  ),
  /** The deployment that begins with this plan. */
  deployment: ref(11, () => Deployment, { nullable: true }),
  postponed: list(
    12,
    ref.of(() => Postponement),
  ),
  /**
   * Evaluations for the jobs whose allocations are evicted by `placed`. Their timestamps are set from the log entry.
   */
  preempted: list(
    13,
    ref.of(() => Evaluation),
  ),
  /** The ids of the allocations whose state is unknown because their node cannot be reached, 16 bytes each. */
  absent: bytes(14),
  /** The ids of the reconnected allocations that are kept instead of their replacements, 16 bytes each. */
  resumed: bytes(15),
  /** The new target counts for the deployment of a system job. They change when nodes join or leave. */
  targets: list(
    16,
    ref.of(() => DeploymentTarget),
  ),
};
/**
 * The changes of a plan, or of a part of a large one. Resources, names and ports are not included, because they follow
 * from the version of the job.
 */
export interface PlanResult extends InferFields<typeof planResultFields> {}
export const PlanResult: Struct<PlanResult, DraftFields<typeof planResultFields>> = struct(
  "PlanResult",
  planResultFields,
);

const nodeRegisterFields = {
  node: ref(1, () => Node),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
};
export interface NodeRegister extends InferFields<typeof nodeRegisterFields> {}
export const NodeRegister: Struct<NodeRegister, DraftFields<typeof nodeRegisterFields>> = struct(
  "NodeRegister",
  nodeRegisterFields,
);

const nodeStatusUpdateFields = {
  nodeId: text(1),
  status: word(2, nodeStatuses),
  event: ref(3, () => NodeEvent, { nullable: true }),
  evaluations: list(
    4,
    ref.of(() => Evaluation),
  ),
  /**
   * The index of the state from which the leader chose `evaluations`. Applying the entry adds evaluations for
   * allocations and system jobs that were written later. With 0, none are added.
   */
  evaluatedIndex: int(5),
};
export interface NodeStatusUpdate extends InferFields<typeof nodeStatusUpdateFields> {}
export const NodeStatusUpdate: Struct<NodeStatusUpdate, DraftFields<typeof nodeStatusUpdateFields>> = struct(
  "NodeStatusUpdate",
  nodeStatusUpdateFields,
);

const nodeReportsFields = {
  nodes: list(
    1,
    ref.of(() => NodeReport),
  ),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
};
/** The reports about allocations from all nodes that reported at about the same time. */
export interface NodeReports extends InferFields<typeof nodeReportsFields> {}
export const NodeReports: Struct<NodeReports, DraftFields<typeof nodeReportsFields>> = struct(
  "NodeReports",
  nodeReportsFields,
);

const jobNameFields = {
  namespace: text(1),
  id: text(2),
  /**
   * The job is deleted only if this is still its index, which means that it has not changed since it was found to be
   * garbage.
   */
  modifyIndex: int(3),
};
export interface JobName extends InferFields<typeof jobNameFields> {}
export const JobName: Struct<JobName, DraftFields<typeof jobNameFields>> = struct("JobName", jobNameFields);

const reapFields = {
  evaluationIds: list(1, text),
  allocationIds: list(2, text),
  jobs: list(
    3,
    ref.of(() => JobName),
  ),
  nodeIds: list(4, text),
  deploymentIds: list(5, text),
};
/** The rows that garbage collection removes. Each is checked again when the entry is applied. */
export interface Reap extends InferFields<typeof reapFields> {}
export const Reap: Struct<Reap, DraftFields<typeof reapFields>> = struct("Reap", reapFields);

const schedulerConfigureFields = {
  configuration: ref(1, () => SchedulerConfiguration),
  /** If set, the settings change only if their modify index is `checkIndex`. */
  enforceIndex: bool(2),
  checkIndex: int(3),
};
export interface SchedulerConfigure extends InferFields<typeof schedulerConfigureFields> {}
export const SchedulerConfigure: Struct<SchedulerConfigure, DraftFields<typeof schedulerConfigureFields>> = struct(
  "SchedulerConfigure",
  schedulerConfigureFields,
);

const jobStabilityFields = { namespace: text(1), jobId: text(2), version: int(3), stable: bool(4) };
export interface JobStability extends InferFields<typeof jobStabilityFields> {}
export const JobStability: Struct<JobStability, DraftFields<typeof jobStabilityFields>> = struct(
  "JobStability",
  jobStabilityFields,
);

const jobVersionTaggingFields = {
  namespace: text(1),
  jobId: text(2),
  name: text(3),
  description: text(4),
  version: int(5),
  /** Tags whichever version is the newest when the entry is applied. */
  latest: bool(6),
  /** Removes the tag instead of setting it. */
  remove: bool(7),
  trackedVersions: int(8),
};
export interface JobVersionTagging extends InferFields<typeof jobVersionTaggingFields> {}
export const JobVersionTagging: Struct<JobVersionTagging, DraftFields<typeof jobVersionTaggingFields>> = struct(
  "JobVersionTagging",
  jobVersionTaggingFields,
);

const regionFoundFields = { regionId: text(1) };
/**
 * Bootstraps a region by giving its state an id. Nodes use the id to notice that the old state was lost and replaced by
 * a new one.
 */
export interface RegionFound extends InferFields<typeof regionFoundFields> {}
export const RegionFound: Struct<RegionFound, DraftFields<typeof regionFoundFields>> = struct(
  "RegionFound",
  regionFoundFields,
);

const dueLaunchFields = {
  namespace: text(1),
  jobId: text(2),
  /** The time for which the launch is scheduled. It becomes a part of the id of the new job. */
  launchMs: int(3),
  /**
   * The job's `decidedUntilMs` when the leader found this launch due. If that value has changed since, for example
   * under another leader, the launch is skipped, so that it cannot happen twice.
   */
  afterMs: int(4),
  evaluationId: text(5),
  /** Launches the job at a user's request, regardless of its schedule and its running instances. */
  isForced: bool(6),
};
export interface DueLaunch extends InferFields<typeof dueLaunchFields> {}
export const DueLaunch: Struct<DueLaunch, DraftFields<typeof dueLaunchFields>> = struct("DueLaunch", dueLaunchFields);

const periodicLaunchesFields = {
  launches: list(
    1,
    ref.of(() => DueLaunch),
  ),
};
export interface PeriodicLaunches extends InferFields<typeof periodicLaunchesFields> {}
/** Launches of periodic jobs. The new jobs are derived from their parents, so the entry does not contain them. */
export const PeriodicLaunches: Struct<PeriodicLaunches, DraftFields<typeof periodicLaunchesFields>> = struct(
  "PeriodicLaunches",
  periodicLaunchesFields,
);

const jobDispatchFields = {
  namespace: text(1),
  jobId: text(2),
  /** The last part of the id of the new job. */
  suffix: text(3),
  payload: bytes(4, { nullable: true }),
  meta: map(5, text),
  /** The priority of the new job. With 0, it has the priority of its parent. */
  priority: int(6),
  idempotencyToken: text(7),
  evaluationId: text(8),
};
export interface JobDispatch extends InferFields<typeof jobDispatchFields> {}
export const JobDispatch: Struct<JobDispatch, DraftFields<typeof jobDispatchFields>> = struct(
  "JobDispatch",
  jobDispatchFields,
);

const jobScaleFields = {
  namespace: text(1),
  jobId: text(2),
  group: text(3),
  /** The new count. Without one, the entry only records an event. */
  count: int(4, { nullable: true }),
  message: text(5),
  error: bool(6),
  meta: map(7, any),
  /** If this is not 0, the job must have this modify index. */
  jobModifyIndex: int(8),
  evaluation: ref(9, () => Evaluation, { nullable: true }),
  trackedVersions: int(10),
};
export interface JobScale extends InferFields<typeof jobScaleFields> {}
export const JobScale: Struct<JobScale, DraftFields<typeof jobScaleFields>> = struct("JobScale", jobScaleFields);

/**
 * All types of log entries. Each has a number, which is never used again for another type, and the structure of its
 * payload.
 */
export const commandTypes = {
  jobRegister: { number: 1, payload: JobRegister },
  jobDeregister: { number: 2, payload: JobDeregister },
  evaluationUpdate: { number: 3, payload: EvaluationUpdate },
  forcedRetry: { number: 60, payload: EvaluationUpdate },
  planResult: { number: 4, payload: PlanResult },
  nodeRegister: { number: 5, payload: NodeRegister },
  nodeStatusUpdate: { number: 6, payload: NodeStatusUpdate },
  nodeReports: { number: 7, payload: NodeReports },
  reap: { number: 8, payload: Reap },
  schedulerConfigure: { number: 9, payload: SchedulerConfigure },
  jobStability: { number: 10, payload: JobStability },
  jobVersionTagging: { number: 11, payload: JobVersionTagging },
  regionFound: { number: 12, payload: RegionFound },
  deploymentStatus: { number: 20, payload: DeploymentStatusChange },
  deploymentPromotion: { number: 21, payload: DeploymentPromotion },
  deploymentHealth: { number: 22, payload: DeploymentHealth },
  periodicLaunches: { number: 30, payload: PeriodicLaunches },
  jobDispatch: { number: 31, payload: JobDispatch },
  jobScale: { number: 32, payload: JobScale },
  nodeEligibility: { number: 40, payload: NodeEligibilityChange },
  nodeDeregister: { number: 41, payload: NodeDeregister },
  nodeDrain: { number: 42, payload: NodeDrain },
  drainDeadline: { number: 61, payload: DrainDeadline },
  drainCompletion: { number: 43, payload: DrainCompletion },
  allocationMigration: { number: 44, payload: AllocationMigration },
  nodePoolPut: { number: 45, payload: NodePoolPut },
  nodePoolDelete: { number: 46, payload: NodePoolDelete },
  serviceDelete: { number: 50, payload: ServiceDelete },
  namespacePut: { number: 70, payload: NamespacePut },
  namespaceDelete: { number: 71, payload: NamespaceDelete },
  evaluationsDelete: { number: 72, payload: EvaluationsDelete },
  summariesRepair: { number: 73, payload: SummariesRepair },
  allocationReplace: { number: 78, payload: AllocationReplace },
  ...keyringCommandTypes,
  ...sharingCommandTypes,
  ...signInCommandTypes,
  ...timelineCommandTypes,
  ...tokenCommandTypes,
  ...admissionCommandTypes,
  ...meshCommandTypes,
  ...progressiveCommandTypes,
  ...quotaCommandTypes,
  ...variableCommandTypes,
  ...volumeCommandTypes,
  ...csiCommandTypes,
  ...autopilotCommandTypes,
  ...restoreCommandTypes,
  ...rolloutCommandTypes,
} as const;

export type CommandName = keyof typeof commandTypes;

type PayloadOf<S> = S extends Struct<infer T> ? T : never;

/** A change to the state, before it is encoded as a log entry. */
export type Command = {
  [N in CommandName]: { readonly name: N; readonly payload: PayloadOf<(typeof commandTypes)[N]["payload"]> };
}[CommandName];
