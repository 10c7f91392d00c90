/** Declares what the region's autoscaler says about the policies of groups. */
import { float, type InferFields, instantMs, int, list, ref, type Struct, struct, text } from "#core/schema";
import { ScalingEvent } from "./scaling.ts";

/** The key in the metadata of an event by which the region's autoscaler marks its own. */
export const AUTOSCALER_MARK = "drover_autoscaler";

const scalingFindingFields = {
  name: text(1),
  value: float(2, { nullable: true }),
  /** The count that the check asks for. It is null if the check sees no reason for a change. */
  count: int(3, { nullable: true }),
  error: text(4),
};
/** The result of one check of a policy. */
export interface ScalingFinding extends InferFields<typeof scalingFindingFields> {}
const Finding: Struct<ScalingFinding> = struct("ScalingFinding", scalingFindingFields);

const scalingStatusFields = {
  /** The id of the policy. */
  id: text(1),
  namespace: text(2),
  jobId: text(3),
  group: text(4),
  count: int(5),
  /** One of the states that docs/autoscaling.md lists. */
  state: text(6),
  reason: text(7),
  /** The time of the present leader's latest evaluation. */
  evaluateTimeMs: instantMs(8, { nullable: true }),
  checks: list(
    9,
    ref.of(() => Finding),
  ),
  /** The scaling events of the group, the newest first. */
  events: list(
    10,
    ref.of(() => ScalingEvent),
  ),
};
export interface ScalingStatus extends InferFields<typeof scalingStatusFields> {}
export const ScalingStatus: Struct<ScalingStatus> = struct("ScalingStatus", scalingStatusFields);
