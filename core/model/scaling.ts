/** Declares what the API says about the counts of a job's groups, and the requests that change them. */
import {
  any,
  bool,
  instantMs,
  int,
  list,
  map,
  ref,
  text,
  struct,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";

const scalingEventFields = {
  timeMs: instantMs(1),
  /** The new count. It is null if the event only records a message. */
  count: int(2, { nullable: true }),
  previousCount: int(3),
  message: text(4),
  error: bool(5),
  meta: map(6, any),
  evalId: text(7, { nullable: true }),
  createIndex: int(8),
};
export interface ScalingEvent extends InferFields<typeof scalingEventFields> {}
export const ScalingEvent: Struct<ScalingEvent, DraftFields<typeof scalingEventFields>> = struct(
  "ScalingEvent",
  scalingEventFields,
);

const jobScalingEventsFields = {
  namespace: text(1),
  jobId: text(2),
  /** The events of each group, the newest first. */
  groups: map(3, list.of(ref.of(() => ScalingEvent))),
  modifyIndex: int(4),
};
export interface JobScalingEvents extends InferFields<typeof jobScalingEventsFields> {}
export const JobScalingEvents: Struct<JobScalingEvents, DraftFields<typeof jobScalingEventsFields>> = struct(
  "JobScalingEvents",
  jobScalingEventsFields,
);

const scalingRequestFields = {
  /** The key `Group` holds the name of the group. The optional key `Job` repeats the ID of the job. */
  target: map(1, text),
  count: int(2, { nullable: true }),
  message: text(3),
  error: bool(4),
  meta: map(5, any),
  policyOverride: bool(6),
  /** If this is not 0, the job must have this modify index. */
  jobModifyIndex: int(7),
};
export interface ScalingRequest extends InferFields<typeof scalingRequestFields> {}
export const ScalingRequest: Struct<ScalingRequest, DraftFields<typeof scalingRequestFields>> = struct(
  "ScalingRequest",
  scalingRequestFields,
);

const taskGroupScaleStatusFields = {
  desired: int(1),
  placed: int(2),
  running: int(3),
  healthy: int(4),
  unhealthy: int(5),
  events: list(
    6,
    ref.of(() => ScalingEvent),
  ),
};
export interface TaskGroupScaleStatus extends InferFields<typeof taskGroupScaleStatusFields> {}
export const TaskGroupScaleStatus: Struct<
  TaskGroupScaleStatus,
  DraftFields<typeof taskGroupScaleStatusFields>
> = struct("TaskGroupScaleStatus", taskGroupScaleStatusFields);

const jobScaleStatusFields = {
  jobId: text(1),
  namespace: text(2),
  jobCreateIndex: int(3),
  jobModifyIndex: int(4),
  jobStopped: bool(5),
  taskGroups: map(
    6,
    ref.of(() => TaskGroupScaleStatus),
  ),
};
export interface JobScaleStatus extends InferFields<typeof jobScaleStatusFields> {}
export const JobScaleStatus: Struct<JobScaleStatus, DraftFields<typeof jobScaleStatusFields>> = struct(
  "JobScaleStatus",
  jobScaleStatusFields,
);

const scalingPolicyListStubFields = {
  id: text(1),
  enabled: bool(2),
  type: text(3),
  target: map(4, text),
  createIndex: int(5),
  modifyIndex: int(6),
};
export interface ScalingPolicyListStub extends InferFields<typeof scalingPolicyListStubFields> {}
export const ScalingPolicyListStub: Struct<
  ScalingPolicyListStub,
  DraftFields<typeof scalingPolicyListStubFields>
> = struct("ScalingPolicyListStub", scalingPolicyListStubFields);
