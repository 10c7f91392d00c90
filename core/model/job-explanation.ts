/** Declares the explanation of why a job is not fully running. */
import { type DraftFields, type InferFields, int, list, ref, struct, type Struct, text, timeMs } from "#core/schema";

const nodeObstacleFields = {
  /** A machine-readable category, such as `memory` or `constraint`. */
  kind: text(1),
  message: text(2),
  /** The smallest change that removes the obstacle. */
  remedy: text(3),
};
export interface NodeObstacle extends InferFields<typeof nodeObstacleFields> {}
export const NodeObstacle: Struct<NodeObstacle, DraftFields<typeof nodeObstacleFields>> = struct(
  "NodeObstacle",
  nodeObstacleFields,
);

const nodeExplanationFields = {
  nodeId: text(1),
  nodeName: text(2),
  nodeClass: text(3),
  /** Empty if the node could take another allocation. */
  obstacles: list(
    4,
    ref.of(() => NodeObstacle),
  ),
};
export interface NodeExplanation extends InferFields<typeof nodeExplanationFields> {}
export const NodeExplanation: Struct<NodeExplanation, DraftFields<typeof nodeExplanationFields>> = struct(
  "NodeExplanation",
  nodeExplanationFields,
);

const obstacleCountFields = { nodes: int(1), nodeClass: text(2), kind: text(3), message: text(4) };
/** The number of nodes of one class that have the same first obstacle. */
export interface ObstacleCount extends InferFields<typeof obstacleCountFields> {}
export const ObstacleCount: Struct<ObstacleCount, DraftFields<typeof obstacleCountFields>> = struct(
  "ObstacleCount",
  obstacleCountFields,
);

const groupExplanationFields = {
  group: text(1),
  /** The number of allocations that cannot be placed on any node. */
  unplaced: int(2),
  /** The number of nodes that were examined. */
  examined: int(3),
  obstacles: list(
    4,
    ref.of(() => ObstacleCount),
  ),
  /** The nodes that come closest to fitting an allocation, the best first. */
  nodes: list(
    5,
    ref.of(() => NodeExplanation),
  ),
};
export interface GroupExplanation extends InferFields<typeof groupExplanationFields> {}
export const GroupExplanation: Struct<GroupExplanation, DraftFields<typeof groupExplanationFields>> = struct(
  "GroupExplanation",
  groupExplanationFields,
);

const jobWaitFields = {
  /** A machine-readable category, such as `stopped` or `deployment`. */
  kind: text(1),
  /** The task group that waits, or an empty string if it is the whole job. */
  group: text(2),
  message: text(3),
  /** The command or event that ends the wait. */
  remedy: text(4),
  /** The time at which the wait ends by itself, if that is known. */
  untilMs: timeMs(5, { nullable: true }),
};
export interface JobWait extends InferFields<typeof jobWaitFields> {}
export const JobWait: Struct<JobWait, DraftFields<typeof jobWaitFields>> = struct("JobWait", jobWaitFields);

const jobExplanationFields = {
  jobId: text(1),
  namespace: text(2),
  /** The answer in one sentence. */
  summary: text(3),
  /** The reasons why the job waits, other than problems with nodes. */
  waits: list(
    4,
    ref.of(() => JobWait),
  ),
  groups: list(
    5,
    ref.of(() => GroupExplanation),
  ),
  /** The number of further task groups that cannot be placed, but were left out of `groups` to limit its length. */
  omittedGroups: int(6),
};
export interface JobExplanation extends InferFields<typeof jobExplanationFields> {}
export const JobExplanation: Struct<JobExplanation, DraftFields<typeof jobExplanationFields>> = struct(
  "JobExplanation",
  jobExplanationFields,
);
