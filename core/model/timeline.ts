/** Declares a timeline, which tells what has happened to a deployment or to a failed allocation. */
import {
  bool,
  type DraftFields,
  type InferFields,
  instantMs,
  int,
  list,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

const timelineEventFields = {
  timeMs: instantMs(1),
  /** The type of a task's event, or one of the types in docs/events-and-search.md. */
  type: text(2),
  /**
   * The group, task, check or allocation that the event is about. It is empty if the event concerns the whole
   * deployment or allocation.
   */
  subject: text(3),
  message: text(4),
};
export interface TimelineEvent extends InferFields<typeof timelineEventFields> {}
const TimelineEvent: Struct<TimelineEvent, DraftFields<typeof timelineEventFields>> = struct(
  "TimelineEvent",
  timelineEventFields,
);

const logTailFields = { task: text(1), stream: text(2), text: text(3) };
/** The last lines of the `stdout` or `stderr` of a task. */
export interface LogTail extends InferFields<typeof logTailFields> {}
const LogTail: Struct<LogTail, DraftFields<typeof logTailFields>> = struct("LogTail", logTailFields);

const timelineFields = {
  /** The id of the deployment or the allocation. */
  id: text(1),
  kind: word(2, ["deployment", "allocation"] as const),
  namespace: text(3),
  jobId: text(4),
  /** The periodic or parameterized job from which the job was created. */
  parentId: text(5),
  jobVersion: int(6),
  /** The name of the allocation, or the id of the deployment's job. */
  name: text(7),
  nodeId: text(8),
  deploymentId: text(9),
  status: text(10),
  /** Says why the deployment or the allocation has its status. */
  verdict: text(11),
  events: list(
    12,
    ref.of(() => TimelineEvent),
    { omitEmpty: true },
  ),
  /** The number of events that were dropped to keep the timeline small. */
  omittedEvents: int(13),
  logs: list(
    14,
    ref.of(() => LogTail),
    { omitEmpty: true },
  ),
  /** This is set only in an answer to a caller who may not read the logs. */
  logsHidden: bool(15, { omitEmpty: true }),
  createIndex: int(16),
  modifyIndex: int(17),
  modifyTimeMs: instantMs(18),
};
export interface Timeline extends InferFields<typeof timelineFields> {}
export const Timeline: Struct<Timeline, DraftFields<typeof timelineFields>> = struct("Timeline", timelineFields);
