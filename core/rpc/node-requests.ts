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
} from "#core/schema";

const taskRequestFields = { allocId: text(1), task: text(2) };
/** Names a task of an allocation. An empty name stands for all of its tasks. */
export interface TaskRequest extends InferFields<typeof taskRequestFields> {}
export const TaskRequest: Struct<TaskRequest, DraftFields<typeof taskRequestFields>> = struct(
  "RpcTaskRequest",
  taskRequestFields,
);

const signalRequestFields = { allocId: text(1), task: text(2), signal: text(3) };
/** Asks for a signal to be sent to a task, or to all running tasks if `task` is empty. */
export interface SignalRequest extends InferFields<typeof signalRequestFields> {}
export const SignalRequest: Struct<SignalRequest, DraftFields<typeof signalRequestFields>> = struct(
  "RpcSignalRequest",
  signalRequestFields,
);

const pauseRequestFields = { allocId: text(1), task: text(2), state: text(3, { nullable: true }) };
/**
 * Overrides the schedule of a task with `pause`, `run` or `scheduled`. If `state` is null, the request only asks for
 * the current state.
 */
export interface PauseRequest extends InferFields<typeof pauseRequestFields> {}
export const PauseRequest: Struct<PauseRequest, DraftFields<typeof pauseRequestFields>> = struct(
  "RpcPauseRequest",
  pauseRequestFields,
);

const fileRequestFields = {
  allocId: text(1),
  path: text(2),
  /** The position from which `offset` counts: `start` or `end`. */
  origin: text(3),
  offset: int(4),
  /** The maximum number of bytes to read. 0 means that there is no limit. */
  limitBytes: int(5),
  follow: bool(6),
};
/** Asks for a file or a folder of an allocation. */
export interface FileRequest extends InferFields<typeof fileRequestFields> {}
export const FileRequest: Struct<FileRequest, DraftFields<typeof fileRequestFields>> = struct(
  "RpcFileRequest",
  fileRequestFields,
);

const keptLogsRequestFields = { namespace: text(1), idPrefix: text(2), jobId: text(3) };
/** Asks for the allocations whose logs a node has kept. An empty field or the namespace `*` matches everything. */
export interface KeptLogsRequest extends InferFields<typeof keptLogsRequestFields> {}
export const KeptLogsRequest: Struct<KeptLogsRequest, DraftFields<typeof keptLogsRequestFields>> = struct(
  "RpcKeptLogsRequest",
  keptLogsRequestFields,
);

const metaRequestFields = { set: map(1, text), unset: list(2, text) };
/** Changes the metadata of a node. A request without changes only reads it. */
export interface MetaRequest extends InferFields<typeof metaRequestFields> {}
export const MetaRequest: Struct<MetaRequest, DraftFields<typeof metaRequestFields>> = struct(
  "RpcMetaRequest",
  metaRequestFields,
);

const diagnosisRequestFields = {
  /** The name of the endpoint of the HTTP API. */
  endpoint: text(1),
  parameters: map(2, text),
  /** Whether the caller's token has been checked, which is the case if access control is on. */
  isAuthorized: bool(3),
};
/** Asks an agent about its own process. The data of the frames is the body of the HTTP response. */
export interface DiagnosisRequest extends InferFields<typeof diagnosisRequestFields> {}
export const DiagnosisRequest: Struct<DiagnosisRequest, DraftFields<typeof diagnosisRequestFields>> = struct(
  "RpcDiagnosisRequest",
  diagnosisRequestFields,
);

const windowSizeFields = { rows: int(1), columns: int(2) };
/** The size of a terminal. */
export interface WindowSize extends InferFields<typeof windowSizeFields> {}
const WindowSize: Struct<WindowSize, DraftFields<typeof windowSizeFields>> = struct("RpcWindowSize", windowSizeFields);

const commandRequestFields = {
  allocId: text(1),
  task: text(2),
  command: list(3, text),
  terminal: ref(4, () => WindowSize, { nullable: true }),
};
/** Asks for a command to be run inside a task. `commandChannels` describes the frames of the answer. */
export interface CommandRequest extends InferFields<typeof commandRequestFields> {}
export const CommandRequest: Struct<CommandRequest, DraftFields<typeof commandRequestFields>> = struct(
  "RpcCommandRequest",
  commandRequestFields,
);

const commandInputFields = {
  data: bytes(1, { nullable: true }),
  isLast: bool(2),
  size: ref(3, () => WindowSize, { nullable: true }),
};
/** Input for a running command, or a new size of its terminal. */
export interface CommandInput extends InferFields<typeof commandInputFields> {}
export const CommandInput: Struct<CommandInput, DraftFields<typeof commandInputFields>> = struct(
  "RpcCommandInput",
  commandInputFields,
);

/** The values of `file` in the frames of a command. */
export const commandChannels = {
  stdout: "stdout",
  stderr: "stderr",
  /** Acknowledges that the command has consumed one `CommandInput`. */
  taken: "taken",
  /** The command has exited, and `offset` is its exit code. This is the last frame. */
  exit: "exit",
} as const;

/**
 * The maximum number of inputs that a server has sent and the command has not consumed yet. A node can buffer that
 * many, so it never has to stop reading the stream, and notices at once when the caller is gone.
 */
export const COMMAND_INPUTS_MAX = 8;
