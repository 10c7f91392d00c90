/**
 * Declares the methods and messages that agents exchange. Messages have the binary form of core/wire. Never change or
 * reuse a field number; readers skip the numbers that they do not know.
 */
export { DISK_TRANSFER_MS, DiskRequest, type DiskQuery, HELD_DISKS_MAX, type SendDisk } from "./disk.ts";
export { fromWireFailure, toShortWireFailure, toWireFailure, WireFailure } from "./failure.ts";
export {
  MESSAGE_BYTES_MAX,
  REQUEST_BYTES_MAX,
  type Method,
  methods,
  OWN_REQUESTS_HEADER,
  PART_BYTES,
  SHARE_HEADER,
} from "./methods.ts";
export {
  type AnswerFrame,
  CallUp,
  type FileFrame,
  LogsRequest,
  type NodeAnswer,
  OpenRequest,
} from "./node-call.ts";
export {
  COMMAND_INPUTS_MAX,
  commandChannels,
  CommandInput,
  type CommandRequest,
  type DiagnosisRequest,
  FileRequest,
  type KeptLogsRequest,
  type MetaRequest,
} from "./node-requests.ts";
export {
  AllocationPush,
  HeartbeatBundle,
  type IdentityRequest,
  isAnsweredInOrder,
  NODE_STREAM_VERSION,
  NodeCredentials,
  NodeDown,
  NodeUp,
  PushedAllocation,
  type WorkloadName,
} from "./node-stream.ts";
export { type AllocationChanges, encodedJob, type PushedChanges, PushReader, splitPush } from "./push.ts";
export { packReport, reportBytes, reportChecksum } from "./report.ts";
export { CsiAnswer, CsiCall } from "./csi.ts";
export { type AllocCounters, UsageCounters } from "./usage-counters.ts";
export { decodeCallUp, decodeDiskRequest, decodeNodeUp, parseNodeAnswer } from "./from-node.ts";
