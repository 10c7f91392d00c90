import { DrainSpec, Evaluation, nodeEligibilities, NodePool } from "#core/model";
import {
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
  timeMs,
  word,
} from "#core/schema";

const nodeEligibilityFields = {
  nodeId: text(1),
  eligibility: word(2, nodeEligibilities),
  evaluations: list(
    3,
    ref.of(() => Evaluation),
  ),
  evaluatedIndex: int(4),
};
/** Sets whether a node accepts new allocations. */
export interface NodeEligibilityChange extends InferFields<typeof nodeEligibilityFields> {}
export const NodeEligibilityChange: Struct<NodeEligibilityChange, DraftFields<typeof nodeEligibilityFields>> = struct(
  "NodeEligibilityChange",
  nodeEligibilityFields,
);

const nodeDeregisterFields = {
  nodeId: text(1),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
  evaluatedIndex: int(3),
};
/** Removes a node. Its allocations then count as lost. */
export interface NodeDeregister extends InferFields<typeof nodeDeregisterFields> {}
export const NodeDeregister: Struct<NodeDeregister, DraftFields<typeof nodeDeregisterFields>> = struct(
  "NodeDeregister",
  nodeDeregisterFields,
);

const nodeDrainFields = {
  nodeId: text(1),
  /** Null ends the drain. */
  spec: ref(2, () => DrainSpec, { nullable: true }),
  /** Makes the node eligible again when its drain is ended. */
  markEligible: bool(3),
  /** The notes of the person who begins or ends the drain. */
  meta: map(4, text),
  accessorId: text(5),
  evaluations: list(
    6,
    ref.of(() => Evaluation),
  ),
  evaluatedIndex: int(7),
};
/** Begins, changes or ends the drain of a node. */
export interface NodeDrain extends InferFields<typeof nodeDrainFields> {}
export const NodeDrain: Struct<NodeDrain, DraftFields<typeof nodeDrainFields>> = struct("NodeDrain", nodeDrainFields);

const drainCompletionFields = {
  nodeId: text(1),
  /** Distinguishes the drain from a later one of the same node. */
  startedAtMs: timeMs(2),
};
/** Ends a drain because nothing is left to move. */
export interface DrainCompletion extends InferFields<typeof drainCompletionFields> {}
export const DrainCompletion: Struct<DrainCompletion, DraftFields<typeof drainCompletionFields>> = struct(
  "DrainCompletion",
  drainCompletionFields,
);

const allocationMigrationFields = {
  /** The ids of the allocations, 16 bytes each. */
  ids: bytes(1),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
};
/** Lets the scheduler move these allocations away from draining nodes. */
export interface AllocationMigration extends InferFields<typeof allocationMigrationFields> {}
export const AllocationMigration: Struct<AllocationMigration, DraftFields<typeof allocationMigrationFields>> = struct(
  "AllocationMigration",
  allocationMigrationFields,
);

const nodePoolPutFields = { pool: ref(1, () => NodePool) };
/** Creates or replaces a node pool. */
export interface NodePoolPut extends InferFields<typeof nodePoolPutFields> {}
export const NodePoolPut: Struct<NodePoolPut, DraftFields<typeof nodePoolPutFields>> = struct(
  "NodePoolPut",
  nodePoolPutFields,
);

const nodePoolDeleteFields = {
  name: text(1),
  /** The name of this region, for the message that says where the pool is in use. */
  region: text(2),
};
export interface NodePoolDelete extends InferFields<typeof nodePoolDeleteFields> {}
export const NodePoolDelete: Struct<NodePoolDelete, DraftFields<typeof nodePoolDeleteFields>> = struct(
  "NodePoolDelete",
  nodePoolDeleteFields,
);

const drainDeadlineFields = { nodeId: text(1), fromMs: int(2), toMs: int(3) };
/** Moves the deadline of a drain after a jump of the wall clock, unless somebody has changed the drain since. */
export interface DrainDeadline extends InferFields<typeof drainDeadlineFields> {}
export const DrainDeadline: Struct<DrainDeadline, DraftFields<typeof drainDeadlineFields>> = struct(
  "DrainDeadline",
  drainDeadlineFields,
);
