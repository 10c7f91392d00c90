import {
  AllocationControl,
  AllocationPlacement,
  AllocationReport,
  clientStatuses,
  desiredStatuses,
  Node,
} from "#core/model";
import {
  bool,
  bytes,
  instantMs,
  int,
  list,
  map,
  ref,
  struct,
  text,
  word,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";
import { WireFailure } from "./failure.ts";
import { OpenRequest } from "./node-call.ts";

/** The client states this version in every message. A server refuses a version that is newer than its own. */
export const NODE_STREAM_VERSION = 1;

const nodeCredentialsFields = { nodeId: text(1), secretId: text(2, { secret: true }) };
/** Proves that a stream belongs to a node. */
export interface NodeCredentials extends InferFields<typeof nodeCredentialsFields> {}
export const NodeCredentials: Struct<NodeCredentials, DraftFields<typeof nodeCredentialsFields>> = struct(
  "RpcNodeCredentials",
  nodeCredentialsFields,
);

const nodeHeartbeatFields = { credentials: ref(1, () => NodeCredentials), status: text(2) };
interface NodeHeartbeat extends InferFields<typeof nodeHeartbeatFields> {}
const NodeHeartbeat: Struct<NodeHeartbeat, DraftFields<typeof nodeHeartbeatFields>> = struct(
  "RpcNodeHeartbeat",
  nodeHeartbeatFields,
);

const nodeReportsFields = {
  credentials: ref(1, () => NodeCredentials),
  reports: list(
    2,
    ref.of(() => AllocationReport),
  ),
};
interface NodeReports extends InferFields<typeof nodeReportsFields> {}
const NodeReports: Struct<NodeReports, DraftFields<typeof nodeReportsFields>> = struct(
  "RpcNodeReports",
  nodeReportsFields,
);

const workloadNameFields = { allocId: text(1), task: text(2), name: text(3) };
/** Names an `identity` block of a task. */
export interface WorkloadName extends InferFields<typeof workloadNameFields> {}
const WorkloadName: Struct<WorkloadName, DraftFields<typeof workloadNameFields>> = struct(
  "RpcWorkloadName",
  workloadNameFields,
);

const identityRequestFields = {
  credentials: ref(1, () => NodeCredentials),
  workload: ref(2, () => WorkloadName, { nullable: true }),
};
/** Asks for a signed identity of a task or, without `workload`, of the node itself. */
export interface IdentityRequest extends InferFields<typeof identityRequestFields> {}
const IdentityRequest: Struct<IdentityRequest, DraftFields<typeof identityRequestFields>> = struct(
  "RpcIdentityRequest",
  identityRequestFields,
);

const nodeUpFields = {
  /** The number of this call, which the answer repeats. Each stream counts its calls from 1. */
  callId: int(1),
  version: int(2),
  /** The caller stops waiting after this time. */
  remainingMs: int(3),
  region: text(4),
  register: ref(5, () => Node, { nullable: true }),
  heartbeat: ref(6, () => NodeHeartbeat, { nullable: true }),
  reports: ref(7, () => NodeReports, { nullable: true }),
  /** Asks for the allocations of the node. The server sends all of them first, and then every change. */
  watch: ref(8, () => NodeCredentials, { nullable: true }),
  sign: ref(15, () => IdentityRequest, { nullable: true }),
  /** Accompanies `register`. */
  introductionToken: text(16),
  /** A random id of the agent's process. It accompanies every call except heartbeats. Version 0.1.0 leaves it out. */
  agentId: text(17),
  /** Accompanies `watch` if the node joins pieces and sends receipts. Version 0.1.0 does neither. */
  sendsReceipts: bool(18),
  /** Replies to `wantsReceipt`. Such a message is no call, and gets no answer. */
  isReceipt: bool(19),
  /** Accompanies `register` if the node understands a lease with `isPending`. Version 0.1.0 does not. */
  acceptsPending: bool(20),
};
/** A message from a node to its server. In a call, exactly one of the nullable fields is set. */
export interface NodeUp extends InferFields<typeof nodeUpFields> {}
export const NodeUp: Struct<NodeUp, DraftFields<typeof nodeUpFields>> = struct("RpcNodeUp", nodeUpFields);

/**
 * Whether the answer to a call must not overtake allocations. A node may forget an allocation once its last report is
 * accepted, and would start it again if an older list arrived afterwards.
 */
export function isAnsweredInOrder({ watch, reports }: Partial<NodeUp>): boolean {
  return Boolean(watch ?? reports);
}

const leaseFields = {
  heartbeatTtlMs: int(1),
  /** Says whether the region knew the node before. It is null except in the answer to a registration. */
  known: bool(3, { nullable: true }),
  /** The RPC addresses of the servers, if the region has several. */
  servers: list(4, text),
  /** The lease is valid, but the registration has not been stored yet. The node must repeat it. */
  isPending: bool(5),
};
interface WireLease extends InferFields<typeof leaseFields> {}
const WireLease: Struct<WireLease, DraftFields<typeof leaseFields>> = struct("RpcLease", leaseFields);

const pushedAllocationFields = {
  id: text(1),
  /** The position of the allocation's job in the message's list of jobs, counted from 0. */
  job: int(2),
  group: text(3),
  nameIndex: int(4),
  placement: ref(5, () => AllocationPlacement, { nullable: true }),
  control: ref(6, () => AllocationControl, { nullable: true }),
  desiredStatus: word(7, desiredStatuses),
  clientStatus: word(8, clientStatuses),
  evalId: text(9),
  deploymentId: text(10),
  createIndex: int(11),
  allocModifyIndex: int(12),
  createTimeMs: instantMs(13),
  modifyTimeMs: instantMs(14),
  /** The `reportChecksum` of what the servers know. It is set only for the live allocations in a complete list. */
  reportChecksum: int(15, { nullable: true }),
};
/** An allocation without the fields that can be derived from its job. */
export interface PushedAllocation extends InferFields<typeof pushedAllocationFields> {}
export const PushedAllocation: Struct<PushedAllocation, DraftFields<typeof pushedAllocationFields>> = struct(
  "RpcPushedAllocation",
  pushedAllocationFields,
);

const allocationPushFields = {
  index: int(1),
  isFull: bool(2),
  /** If this is true, the batch continues in the next message. */
  goesOn: bool(3),
  /**
   * The jobs of the changed allocations, each listed once. They are in binary form, so that the server can encode a job
   * once and reuse the bytes.
   */
  jobs: list(4, bytes),
  changed: list(
    5,
    ref.of(() => PushedAllocation),
  ),
  removed: list(6, text),
  /** The id of the region's state that the batch comes from. It is empty until that state has an id. */
  regionId: text(7),
  /** The index of the latest restore of a snapshot, or 0 if there was none. It is set only if `isFull` is true. */
  restoreIndex: int(8, { nullable: true }),
  /** The index at which the region last removed this node, or 0. It is set only if `isFull` is true. */
  nodeRemovalIndex: int(160, { nullable: true }),
  /** The `traceparent` of each traced evaluation whose allocations are in the batch, by the id of the evaluation. */
  traceParents: map(140, text),
};
/** Carries a batch of allocation changes, or a part of it. */
export interface AllocationPush extends InferFields<typeof allocationPushFields> {}
export const AllocationPush: Struct<AllocationPush, DraftFields<typeof allocationPushFields>> = struct(
  "RpcAllocationPush",
  allocationPushFields,
);

const nodeDownFields = {
  /** This is the number of the call that is answered, or 0 if the server sends the message unprompted. */
  callId: int(1),
  failure: ref(2, () => WireFailure, { nullable: true }),
  lease: ref(3, () => WireLease, { nullable: true }),
  allocations: ref(4, () => AllocationPush, { nullable: true }),
  open: ref(5, () => OpenRequest, { nullable: true }),
  /** The answer to `sign`. */
  token: text(10),
  /** Accompanies `failure` if another agent is connected as this node. */
  isNodeTaken: bool(11),
  /** A piece of a long `NodeDown` in binary form. Other messages may come between two pieces. */
  piece: bytes(12),
  isLastPiece: bool(13),
  /** Asks the node to confirm that it has read everything up to here. */
  wantsReceipt: bool(14),
};
/** A message from a server to a node. It answers a call, pushes allocations, or asks the node to open a call. */
export interface NodeDown extends InferFields<typeof nodeDownFields> {}
export const NodeDown: Struct<NodeDown, DraftFields<typeof nodeDownFields>> = struct("RpcNodeDown", nodeDownFields);

const heartbeatBundleFields = { messages: list(1, bytes) };
/**
 * Carries the heartbeats of many nodes from a follower to the leader, each an encoded `NodeUp`. The reply has an encoded
 * `NodeDown` in the position of each. An empty one asks the follower to send that heartbeat on the node's own stream.
 */
export interface HeartbeatBundle extends InferFields<typeof heartbeatBundleFields> {}
export const HeartbeatBundle: Struct<HeartbeatBundle, DraftFields<typeof heartbeatBundleFields>> = struct(
  "RpcHeartbeatBundle",
  heartbeatBundleFields,
);
