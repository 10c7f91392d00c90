import type { Result, Secret } from "#core/base";
import type {
  AllocDeploymentStatus,
  AllocNetworkStatus,
  Allocation,
  ClientStatus,
  Node,
  OfferedService,
  TaskState,
} from "#core/model";
import type { AnswerFrame, DiskRequest, IdentityRequest } from "#core/rpc";

/**
 * The client's connection to the servers. A server in the same process is called directly, and any other over the node
 * stream.
 */
export interface ServerLink {
  /** Registers the node, or updates its registration. */
  register(node: Node, signal: AbortSignal): Promise<Result<Lease>>;
  /**
   * Tells the servers that the node is alive, and reports its status. Fails with `not_found` if the servers do not know
   * the node.
   */
  heartbeat(beat: Heartbeat, signal: AbortSignal): Promise<Result<Lease>>;
  /** Moves to another server if that one reaches the leader sooner than the current one. Waiting calls then fail. */
  seekFasterServer?(): void;
  updateAllocations(updates: readonly AllocationUpdate[], signal: AbortSignal): Promise<Result<void>>;
  signIdentity(request: IdentityRequest, signal: AbortSignal): Promise<Result<string>>;
  /** Asks about the ephemeral disks of ended allocations. Reading the answer may throw a `FailureError`. */
  askForDisk(request: DiskRequest, signal: AbortSignal): AsyncIterable<AnswerFrame>;
  /**
   * Delivers the allocations of this node until it is disposed: first all of them, and then those that have changed.
   * The link reconnects by itself. After that, it delivers all of them again.
   */
  watchAllocations(credentials: NodeCredentials, onBatch: (batch: AllocationBatch) => void): Disposable;
}

/** The part of the link that keeps a node registered. */
export type PresenceLink = Pick<ServerLink, "register" | "heartbeat" | "seekFasterServer">;

export interface NodeCredentials {
  readonly nodeId: string;
  readonly secretId: Secret;
}

export interface Heartbeat extends NodeCredentials {
  readonly status: "initializing" | "ready";
}

/** The time that the node has until its next heartbeat. */
export interface Lease {
  readonly heartbeatTtlMs: number;
  /** Whether the region already knew this node. Present only after a registration. */
  readonly known?: boolean | undefined;
  /** The lease is valid, but the registration has not been stored yet. The node must repeat it. */
  readonly isPending?: boolean;
}

export interface AllocationBatch {
  /** The index of the allocation table that the client has reached with this batch. */
  readonly index: number;
  /** Whether `changed` contains all allocations of the node. */
  readonly isFull: boolean;
  /** The id of the region's state. If it has changed, the region has lost its state, or it is another region. */
  readonly regionId: string;
  /**
   * The index of the latest restore of a snapshot, or 0. It is present only if `isFull` is set, and older servers omit
   * it.
   */
  readonly restoreIndex?: number | undefined;
  /** The index at which the region last removed this node, or 0. It is left out in the same cases as `restoreIndex`. */
  readonly nodeRemovalIndex?: number | undefined;
  /** The `traceparent` of each traced evaluation, by its id. */
  readonly traceParents?: Readonly<Record<string, string>> | undefined;
  /** The `reportChecksum` of what the servers know about each live allocation. Only complete lists have it. */
  readonly reportChecksums?: ReadonlyMap<string, number> | undefined;
  /** New or changed allocations, each with its job. */
  readonly changed: readonly Allocation[];
  /** The ids of allocations that the servers no longer have. */
  readonly removed: readonly string[];
}

/** The part of an allocation that the client reports to the servers. */
export interface AllocationUpdate {
  readonly id: string;
  readonly nodeId: string;
  readonly jobId: string;
  readonly namespace: string;
  readonly clientStatus: ClientStatus;
  readonly clientDescription: string;
  readonly taskStates: Readonly<Record<string, TaskState>>;
  readonly deploymentStatus: AllocDeploymentStatus | null;
  readonly networkStatus: AllocNetworkStatus | null;
  readonly modifyTimeMs: number;
  /** The services that the allocation offers. Null if the servers know them already. */
  readonly services: readonly OfferedService[] | null;
}
