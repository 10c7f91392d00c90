import type { Duplex } from "node:stream";
import type { NamespaceIndexes } from "#core/acl";
import type { CallerQuota, HostNames, MetricsAnswer, ReadUiFile } from "#core/api";
import type { Clock, Failure, Logger, Result, Timers } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { EventBroker } from "#core/events";
import type { AuthorityView, ReplicationStatus, RolloutProgress } from "#core/model";
import type { JobWish, RolloutAccepted, RolloutRequest, VettedJob } from "#core/rollout";
import type { DiagnosisRequest, NodeAnswer, OpenRequest } from "#core/rpc";
import type { Store, Watches } from "#core/store";
import type { AuditLog } from "#server/audit";
import type { Backups } from "#server/backup";
import type { LeaderRoute } from "#server/forwarding";
import type {
  AdmissionPolicies,
  Deployments,
  Jobs,
  Maintenance,
  Namespaces,
  Quotas,
  RegionalJobs,
  Services,
} from "#server/jobs";
import type { Identities, Keyring } from "#server/keyring";
import type { Membership } from "#server/membership";
import type { CallerReport } from "#core/model";
import type { Mesh } from "#server/mesh";
import type { ScalingStatuses } from "#server/autoscaler";
import type { ProgressiveCommand } from "#server/progressive";
import type { NodeChanges, NodePools } from "#server/nodes";
import type { SignIn } from "#server/sign-in";
import type { Tokens } from "#server/tokens";
import type { Variables } from "#server/variables";
import type { Csi } from "#server/csi";
import type { HostVolumes } from "#server/volumes";
import type { Schedulers } from "#server/worker";
import type { YieldQueue } from "./json-list.ts";
import type { RequestObserver } from "./observer.ts";
import type { Wakeups } from "./wakeups.ts";

/** Sends requests to the clients on the nodes. */
export interface ClientsPort {
  /** The id of the node in this agent, if it has one. */
  ownNodeId(): string | undefined;
  isConnected(nodeId: string): boolean;
  /**
   * Sends a request to a node. If the node is not connected, most requests wait a few seconds for it. The answer ends
   * when `signal` aborts.
   */
  ask(nodeId: string, nodeRequest: Partial<OpenRequest>, signal: AbortSignal): Promise<Result<NodeAnswer>>;
}

/** Reaches the progressive deployments, which only the leader drives. */
export interface ProgressivePort {
  /** Returns the pause until the node's next reports. */
  hear(nodeId: string, reports: readonly CallerReport[]): Result<number>;
  /** Returns the index at which the command has taken effect. */
  obey(deploymentId: string, command: ProgressiveCommand, groups: readonly string[]): Promise<Result<number>>;
}

/** Changes jobs in several regions. */
export interface RolloutsPort {
  submit(
    request: RolloutRequest,
    vetHere: (wish: JobWish) => Promise<Result<VettedJob>>,
  ): Promise<Result<RolloutAccepted>>;
  progress(namespace: string, jobId: string): Promise<RolloutProgress | undefined>;
}

type Diagnose = (request: DiagnosisRequest, signal: AbortSignal) => Promise<Result<NodeAnswer>>;

/** Asks this agent or another server about its own process. */
export interface DiagnosisPort {
  readonly own: Diagnose;
  /** Returns the function that asks a server. `name` is the name or the ID of that server, or the word `leader`. */
  readonly ofServer: (name: string) => Diagnose;
}

export interface HealthPart {
  readonly ok: boolean;
  readonly message: string;
}

export interface AgentPort {
  /** The body of `/v1/agent/self` as JSON. */
  self(): string;
  health(): { readonly client?: HealthPart; readonly server?: HealthPart };
  metrics(format: string): Promise<MetricsAnswer>;
  members(): string;
  regions(): readonly string[];
  leaderAddress(): string | undefined;
  peerAddresses(): readonly string[];
  /** Returns the TLS certificate of this agent or of its authority, if that expires soon. */
  expiringCertificate(): { readonly name: string; readonly expirationTimeMs: number } | undefined;
  readonly datacenter: string;
  /** The name of this server in gossip, which ends with its region. */
  readonly serverName: string;
}

export interface StatePort {
  readonly store: () => Store;
  readonly watches: Watches;
  /** Waits until the state contains everything that was committed before this server started. Fails after `limitMs`. */
  readonly current: (limitMs: number) => Promise<Result<void>>;
  /** Says whether a leader is known, and how many milliseconds ago this server heard from it. */
  readonly contact: () => { readonly knownLeader: boolean; readonly lastContactMs: number };
}

/**
 * Opens a stream of messages that carries one HTTP request to a region, which may be this one. If this fails, nothing
 * has been sent. If `isRepeatable` is set, the stream closes early when its server does not answer and the region has
 * another server to try.
 */
export type ConnectToRegion = (
  region: string,
  callerAddress: string,
  options: { readonly signal: AbortSignal; readonly isRepeatable: boolean },
) => Promise<Result<Duplex>>;

/** The rules that this region shares with others. */
export interface SharedRulesPort {
  readonly authority: AuthorityView;
  catchUp(hasAnswered?: boolean): Promise<void>;
  status(): Promise<ReplicationStatus>;
  setAuthority(region: string, isForced: boolean): Promise<Result<AuthorityView>>;
  refuseDeletion(kind: "namespace" | "node pool", name: string): Promise<Result<never> | undefined>;
  refuseBootstrap(forwarded: readonly string[]): Promise<Result<never> | undefined>;
}

export type OverviewName = "jobs" | "nodes";

/** The last known list of another region. Its rows have the binary form that `readOverview` gives them. */
interface Overview {
  readonly ageMs: number;
  readonly isTruncated: boolean;
  readonly rows: () => Promise<readonly Uint8Array[]>;
}

export interface HttpPorts {
  readonly state: StatePort;
  readonly route: Pick<LeaderRoute, "isAlone" | "reach" | "confirmEarly" | "atEndOfTerm">;
  readonly jobs: Jobs;
  readonly regionalJobs: RegionalJobs;
  readonly rollouts: RolloutsPort;
  readonly admissionPolicies: AdmissionPolicies;
  readonly backups: Backups;
  /** Whether the state is removed when the agent exits. */
  readonly isTemporary: boolean;
  readonly keyring: Keyring;
  readonly membership: Membership;
  readonly mesh: Mesh;
  readonly progressive: ProgressivePort;
  readonly autoscaler: ScalingStatuses;
  readonly identities: Identities;
  readonly deployments: Deployments;
  readonly nodes: NodeChanges;
  readonly nodePools: NodePools;
  readonly volumes: HostVolumes;
  readonly csi: Csi;
  readonly sharedRules: SharedRulesPort;
  readonly signIn: SignIn;
  readonly tokens: Tokens;
  readonly variables: Variables;
  readonly namespaces: Namespaces;
  readonly quotas: Quotas;
  readonly maintenance: Maintenance;
  readonly schedulers: Schedulers;
  readonly services: Services;
  readonly clients: ClientsPort;
  readonly diagnosis: DiagnosisPort;
  readonly agent: AgentPort;
  readonly collectGarbage: () => Promise<Result<unknown>>;
  readonly timers: Timers;
  readonly region: string;
  readonly connectToRegion: ConnectToRegion;
  readonly overviews: { get(region: string, name: OverviewName): Overview | undefined };
  readonly logger: Logger;
  readonly aclEnabled: boolean;
  readonly allowsDebugging: boolean;
  readonly clock: Clock;
  /** Undefined if the configuration turns the event stream off. */
  readonly events: EventBroker | undefined;
  readonly search: NonNullable<NonNullable<AgentSettings["server"]>["search"]>;
  readonly namespaceIndexes: NamespaceIndexes;
  readonly audit?: AuditLog | undefined;
  readonly observer?: RequestObserver | undefined;
  /** The names under which browsers may call this agent. */
  readonly hostNames: HostNames;
  /** The setting `limits.http_max_conns_per_client`. 0 means that there is no limit. */
  readonly connectionsPerAddress: number;
  /** Limits the number of blocking queries that each caller has waiting. */
  readonly parked: CallerQuota;
  /** Limits, for each caller, the total length in characters of the list responses that are being built or sent. */
  readonly listLengths: CallerQuota;
  /** Shares the time of the event loop between long lists. */
  readonly yieldQueue: YieldQueue;
  readonly wakeups: Wakeups;
  readonly responseHeaders: Readonly<Record<string, string>>;
  readonly uiEnabled: boolean;
  readonly readUiFile: ReadUiFile;
  /** Connects to this HTTP server as a caller with the given address would. */
  readonly connectToSelf: (address: string) => Duplex;
  /** Reports an error of the server itself. The caller only gets status 500. */
  readonly report: (reason: Failure) => void;
}
