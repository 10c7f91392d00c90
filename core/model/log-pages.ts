import { bool, type DraftFields, type InferFields, int, list, ref, type Struct, struct, text } from "#core/schema";

/** The maximum number of logs that one request may ask for. */
export const LOGS_PER_REQUEST_MAX = 64;

const logPositionFields = { file: int(1), offset: int(2) };
/** A place in a rotated log: the number of a file, and an offset in it. */
export interface LogPosition extends InferFields<typeof logPositionFields> {}
const LogPosition: Struct<LogPosition, DraftFields<typeof logPositionFields>> = struct(
  "LogPosition",
  logPositionFields,
);

const wantedLogFields = {
  allocId: text(1),
  task: text(2),
  /** The value is `stdout` or `stderr`. */
  type: text(3),
  /** The `next` of the previous page. It is null for the first page. */
  from: ref(4, () => LogPosition, { nullable: true }),
  /** The first page begins this many lines before the end. If this is null, it begins with the oldest line. */
  lastLines: int(5, { nullable: true }),
  /** Whether a last line without a line feed is held back until it is complete. */
  waitsForLineEnd: bool(6),
};
/** Asks for the next lines of one log. */
export interface WantedLog extends InferFields<typeof wantedLogFields> {}
const WantedLog: Struct<WantedLog, DraftFields<typeof wantedLogFields>> = struct("WantedLog", wantedLogFields);

const logPagesRequestFields = {
  namespace: text(1),
  logs: list(
    2,
    ref.of(() => WantedLog),
  ),
};
/** Asks one node for a page of each of several logs. */
export interface LogPagesRequest extends InferFields<typeof logPagesRequestFields> {}
export const LogPagesRequest: Struct<LogPagesRequest, DraftFields<typeof logPagesRequestFields>> = struct(
  "LogPagesRequest",
  logPagesRequestFields,
);

const logLinesFields = { time: int(1), text: text(2) };
/** Lines that a task wrote at the same time, which is given in milliseconds since 1970. */
export interface LogLines extends InferFields<typeof logLinesFields> {}
const LogLines: Struct<LogLines, DraftFields<typeof logLinesFields>> = struct("LogLines", logLinesFields);

const logPageFields = {
  lines: list(
    1,
    ref.of(() => LogLines),
  ),
  /** This is null if the node does not have the allocation. */
  next: ref(2, () => LogPosition, { nullable: true }),
  hasMore: bool(3),
  /** Whether rotation or truncation has removed lines before they were read. */
  hasGap: bool(4),
};
/** A part of a log. */
export interface LogPage extends InferFields<typeof logPageFields> {}
export const LogPage: Struct<LogPage, DraftFields<typeof logPageFields>> = struct("LogPage", logPageFields);

const logPagesFields = {
  pages: list(
    1,
    ref.of(() => LogPage),
  ),
  time: int(2),
};
/** The pages in the order of the request, and the time of the node in milliseconds since 1970. */
export interface LogPages extends InferFields<typeof logPagesFields> {}
export const LogPages: Struct<LogPages, DraftFields<typeof logPagesFields>> = struct("LogPages", logPagesFields);

const keptAllocationFields = {
  id: text(1),
  name: text(2),
  namespace: text(3),
  jobId: text(4),
  taskGroup: text(5),
  nodeId: text(6),
  tasks: list(7, text),
};
/** An allocation that was garbage-collected, but whose logs are still on its node. */
export interface KeptAllocation extends InferFields<typeof keptAllocationFields> {}
export const KeptAllocation: Struct<KeptAllocation, DraftFields<typeof keptAllocationFields>> = struct(
  "KeptAllocation",
  keptAllocationFields,
);

/**
 * The node attribute that marks nodes that keep the logs of garbage-collected allocations. Only these nodes are asked
 * for such logs.
 */
export const KEEPS_LOGS = "drover.keeps_logs";
