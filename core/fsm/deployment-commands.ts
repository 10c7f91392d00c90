import { deploymentStatuses, Evaluation } from "#core/model";
import {
  bool,
  type DraftFields,
  type InferFields,
  int,
  list,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

const deploymentStatusChangeFields = {
  deploymentId: text(1),
  status: word(2, deploymentStatuses),
  statusDescription: text(3),
  evaluation: ref(4, () => Evaluation, { nullable: true }),
  /** The version of the job to register again because this deployment failed. */
  revertTo: int(5, { nullable: true }),
  trackedVersions: int(6),
};
/** Pauses, continues or ends a deployment. */
export interface DeploymentStatusChange extends InferFields<typeof deploymentStatusChangeFields> {}
export const DeploymentStatusChange: Struct<
  DeploymentStatusChange,
  DraftFields<typeof deploymentStatusChangeFields>
> = struct("DeploymentStatusChange", deploymentStatusChangeFields);

const deploymentPromotionFields = {
  deploymentId: text(1),
  /** If true, all groups are promoted. Otherwise only those in `groups` are. */
  all: bool(2),
  groups: list(3, text),
  evaluation: ref(4, () => Evaluation, { nullable: true }),
};
/** Declares that canaries work, so that they may replace the previous version. */
export interface DeploymentPromotion extends InferFields<typeof deploymentPromotionFields> {}
export const DeploymentPromotion: Struct<DeploymentPromotion, DraftFields<typeof deploymentPromotionFields>> = struct(
  "DeploymentPromotion",
  deploymentPromotionFields,
);

const deploymentHealthFields = {
  deploymentId: text(1),
  healthyIds: list(2, text),
  unhealthyIds: list(3, text),
  evaluation: ref(4, () => Evaluation, { nullable: true }),
};
/** Marks allocations of a deployment as healthy or unhealthy at an operator's request. */
export interface DeploymentHealth extends InferFields<typeof deploymentHealthFields> {}
export const DeploymentHealth: Struct<DeploymentHealth, DraftFields<typeof deploymentHealthFields>> = struct(
  "DeploymentHealth",
  deploymentHealthFields,
);

const deploymentTargetFields = { group: text(1), desiredTotal: int(2), desiredCanaries: int(3) };
/** The numbers of allocations and of canaries that a deployment needs in a group from now on. */
export interface DeploymentTarget extends InferFields<typeof deploymentTargetFields> {}
export const DeploymentTarget: Struct<DeploymentTarget, DraftFields<typeof deploymentTargetFields>> = struct(
  "DeploymentTarget",
  deploymentTargetFields,
);
