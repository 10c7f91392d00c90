import { HostVolume } from "#core/model";
import { LogPagesRequest } from "#core/model";
import {
  bool,
  bytes,
  int,
  list,
  ref,
  struct,
  text,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";
import { CsiCall } from "./csi.ts";
import { SendDisk } from "./disk.ts";
import { WireFailure } from "./failure.ts";
import {
  type CommandInput,
  CommandRequest,
  DiagnosisRequest,
  FileRequest,
  KeptLogsRequest,
  MetaRequest,
  PauseRequest,
  SignalRequest,
  TaskRequest,
} from "./node-requests.ts";

const logsRequestFields = {
  allocId: text(1),
  task: text(2),
  /** The value is `stdout` or `stderr`. */
  stream: text(3),
  /** The position from which `offset` counts: `start` or `end`. */
  origin: text(4),
  offset: int(5),
  follow: bool(6),
};
/** Asks for a part of a task's log. */
export interface LogsRequest extends InferFields<typeof logsRequestFields> {}
export const LogsRequest: Struct<LogsRequest, DraftFields<typeof logsRequestFields>> = struct(
  "RpcLogsRequest",
  logsRequestFields,
);

const restartRequestFields = {
  allocId: text(1),
  /** The task to restart, or the empty string for all running tasks. */
  task: text(2),
  /** Whether tasks that have finished run again too. */
  allTasks: bool(3),
};
/** Asks for tasks to be restarted. The answer has no frames. */
export interface RestartRequest extends InferFields<typeof restartRequestFields> {}
export const RestartRequest: Struct<RestartRequest, DraftFields<typeof restartRequestFields>> = struct(
  "RpcRestartRequest",
  restartRequestFields,
);

const checksRequestFields = { allocId: text(1) };
/** Asks for the results of an allocation's service checks. The data of the frames is their JSON. */
export interface ChecksRequest extends InferFields<typeof checksRequestFields> {}
export const ChecksRequest: Struct<ChecksRequest, DraftFields<typeof checksRequestFields>> = struct(
  "RpcChecksRequest",
  checksRequestFields,
);

const openRequestFields = {
  /** The server creates a new id for each call. */
  requestId: text(1),
  remainingMs: int(2),
  logs: ref(3, () => LogsRequest, { nullable: true }),
  restart: ref(4, () => RestartRequest, { nullable: true }),
  checks: ref(5, () => ChecksRequest, { nullable: true }),
  pause: ref(9, () => PauseRequest, { nullable: true }),
  /**
   * Asks the node to carry out this volume's `operation`. The answer is the volume as JSON, with its path and capacity.
   */
  volume: ref(10, () => HostVolume, { nullable: true }),
  csi: ref(210, () => CsiCall, { nullable: true }),
  sendDisk: ref(15, () => SendDisk, { nullable: true }),
  readIdentity: bool(17),
  renewIdentity: bool(18),
  exec: ref(20, () => CommandRequest, { nullable: true }),
  signal: ref(21, () => SignalRequest, { nullable: true }),
  usage: ref(22, () => TaskRequest, { nullable: true }),
  listFolder: ref(23, () => FileRequest, { nullable: true }),
  statFile: ref(24, () => FileRequest, { nullable: true }),
  readFile: ref(25, () => FileRequest, { nullable: true }),
  streamFile: ref(26, () => FileRequest, { nullable: true }),
  meta: ref(27, () => MetaRequest, { nullable: true }),
  /** The id of a finished allocation to remove. */
  collect: text(28),
  collectAll: bool(29),
  hostStats: bool(30),
  logPages: ref(31, () => LogPagesRequest, { nullable: true }),
  keptLogs: ref(32, () => KeptLogsRequest, { nullable: true }),
  templates: ref(40, () => TaskRequest, { nullable: true }),
  renderTemplates: ref(41, () => TaskRequest, { nullable: true }),
  diagnosis: ref(130, () => DiagnosisRequest, { nullable: true }),
  proxies: ref(170, () => TaskRequest, { nullable: true }),
  /** The ids of allocations. The answer is `UsageCounters` as JSON. */
  usageCounters: list(220, text),
};
/**
 * Asks a node to carry out a request. A server cannot connect to a node, so the node opens a call on its second
 * connection to send the answer.
 */
export interface OpenRequest extends InferFields<typeof openRequestFields> {}
export const OpenRequest: Struct<OpenRequest, DraftFields<typeof openRequestFields>> = struct(
  "RpcOpenRequest",
  openRequestFields,
);

const fileFrameFields = {
  file: text(1),
  offset: int(2),
  data: bytes(3, { nullable: true }),
  fileEvent: text(4),
};
/** A piece of a file. A frame with neither data nor an event only shows that the stream is alive. */
export interface FileFrame extends InferFields<typeof fileFrameFields> {}
const FileFrame: Struct<FileFrame, DraftFields<typeof fileFrameFields>> = struct("RpcFileFrame", fileFrameFields);

const callUpFields = {
  /** Names the request that the call answers. Only the first message has an id. */
  requestId: text(1),
  failure: ref(2, () => WireFailure, { nullable: true }),
  frame: ref(3, () => FileFrame, { nullable: true }),
};
/** Carries the answer of a node to a server. The end of the stream is the end of the answer. */
export interface CallUp extends InferFields<typeof callUpFields> {}
export const CallUp: Struct<CallUp, DraftFields<typeof callUpFields>> = struct("RpcCallUp", callUpFields);

/** A frame whose empty fields may be omitted. */
export type AnswerFrame = Pick<FileFrame, "file" | "offset"> & Partial<FileFrame>;

/** The answer of a node. It is the same whether the node is in this process or at the other end of a call. */
export interface NodeAnswer {
  readonly frames: AsyncIterable<AnswerFrame>;
  /** Passes input to the command, if the request was for one. */
  readonly send?: (input: CommandInput) => void;
}
