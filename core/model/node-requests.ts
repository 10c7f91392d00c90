/** Declares the request and response bodies of the routes that change nodes. */
import {
  bool,
  bytes,
  type DraftFields,
  durationNs,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
} from "#core/schema";

const nodeEligibilityRequestFields = { nodeId: text(1), eligibility: text(2) };
export interface NodeEligibilityRequest extends InferFields<typeof nodeEligibilityRequestFields> {}
export const NodeEligibilityRequest: Struct<
  NodeEligibilityRequest,
  DraftFields<typeof nodeEligibilityRequestFields>
> = struct("NodeEligibilityRequest", nodeEligibilityRequestFields);

const drainSpecFields = {
  /** With a negative deadline, everything moves at once. With 0, there is no deadline. */
  deadlineNs: durationNs(1),
  ignoreSystemJobs: bool(2),
};
export interface DrainSpec extends InferFields<typeof drainSpecFields> {}
export const DrainSpec: Struct<DrainSpec, DraftFields<typeof drainSpecFields>> = struct("DrainSpec", drainSpecFields);

const nodeDrainRequestFields = {
  nodeId: text(1),
  /** Null ends the drain. */
  drainSpec: ref(2, () => DrainSpec, { nullable: true }),
  markEligible: bool(3),
  meta: map(4, text),
};
export interface NodeDrainRequest extends InferFields<typeof nodeDrainRequestFields> {}
export const NodeDrainRequest: Struct<NodeDrainRequest, DraftFields<typeof nodeDrainRequestFields>> = struct(
  "NodeDrainRequest",
  nodeDrainRequestFields,
);

const nodeChangeResponseFields = {
  nodeModifyIndex: int(1),
  evalIds: list(2, text),
  evalCreateIndex: int(3),
  index: int(4),
};
/** The response to a request that changes a node's eligibility or drain. */
export interface NodeChangeResponse extends InferFields<typeof nodeChangeResponseFields> {}
export const NodeChangeResponse: Struct<NodeChangeResponse, DraftFields<typeof nodeChangeResponseFields>> = struct(
  "NodeChangeResponse",
  nodeChangeResponseFields,
);

const nodeServerInfoFields = {
  rpcAdvertiseAddr: text(1),
  rpcMajorVersion: int(2),
  rpcMinorVersion: int(3),
  datacenter: text(4),
};
export interface NodeServerInfo extends InferFields<typeof nodeServerInfoFields> {}
export const NodeServerInfo: Struct<NodeServerInfo, DraftFields<typeof nodeServerInfoFields>> = struct(
  "NodeServerInfo",
  nodeServerInfoFields,
);

const nodeUpdateResponseFields = {
  heartbeatTtlNs: durationNs(1),
  evalIds: list(2, text),
  evalCreateIndex: int(3),
  nodeModifyIndex: int(4),
  features: int(5),
  leaderRpcAddr: text(6),
  numNodes: int(7),
  servers: list(
    8,
    ref.of(() => NodeServerInfo),
  ),
  schedulingEligibility: text(9),
  signedIdentity: bytes(10, { nullable: true }),
  index: int(11),
  lastContactNs: durationNs(12),
  knownLeader: bool(13),
  nextToken: text(14),
};
/** The response to a request that evaluates or removes a node. */
export interface NodeUpdateResponse extends InferFields<typeof nodeUpdateResponseFields> {}
export const NodeUpdateResponse: Struct<NodeUpdateResponse, DraftFields<typeof nodeUpdateResponseFields>> = struct(
  "NodeUpdateResponse",
  nodeUpdateResponseFields,
);
