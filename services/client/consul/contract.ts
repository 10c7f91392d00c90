import type { Duplex } from "node:stream";
import type { Clock, Failure, Logger, Random, Result, Secret, Timers } from "#core/base";
import type { CatalogueNode, ConsulFacts, ListedCheck, ListedService, Registration } from "#core/consul";
import type { WorkloadName } from "#core/rpc";
import type { Outages } from "#client/outages";

export interface ConsulQuery {
  /** The path below `/v1`, with its parts already URL-encoded. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly by: "index" | "hash";
  /** The ACL rule that the query requires. The error message names it if access is denied. */
  readonly needs?: string;
}

export interface ConsulObserver {
  /** Called with each new answer. The text is undefined for status 404. */
  changed(answer: { readonly text: string | undefined }): void;
  /** Called when the query begins to fail, and possibly again if the reason changes. The last answer remains valid. */
  degraded(reason: Failure): void;
  recovered(): void;
  /** Says whether the query is sent without a token although Consul has ACLs. */
  anonymous?(isAnonymous: boolean): void;
}

/** The token and namespace of a request. Both default to the agent's. An empty token makes the request anonymous. */
export interface Access {
  readonly token?: Secret | undefined;
  readonly namespace?: string | undefined;
}

export interface IssuedToken {
  readonly secret: Secret;
  readonly accessorId: string;
  /** A description of the token's permissions. Tokens with equal strings have the same permissions. */
  readonly rights: string;
  readonly ttlMs: number | undefined;
}

/** The fields that all configuration entries have. */
interface ConsulEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
  readonly ModifyIndex?: number;
}

/** The requests to one Consul agent. */
export interface ConsulApi {
  describe(): Promise<Result<ConsulFacts>>;
  /** Lists the services of the Consul agent with their checks. */
  services(): Promise<Result<ListedService[]>>;
  register(registration: Registration, access: Access): Promise<Result<unknown>>;
  deregister(id: string, access: Access): Promise<Result<unknown>>;
  updateCheck(result: ListedCheck, access: Access): Promise<Result<unknown>>;
  /** Lists the services of a node as Consul's servers know them. Returns undefined if they do not show the node. */
  catalogue(node: CatalogueNode): Promise<Result<ListedService[] | undefined>>;
  watchCatalogue(node: CatalogueNode, changed: () => void): Disposable;
  removeFromCatalogue(node: CatalogueNode, service: ListedService): Promise<Result<unknown>>;
  /** Lists the instances of a service in the nearest datacenters, the healthy ones first. */
  instances(service: string): Promise<Result<ListedService[]>>;
  login(method: string, identity: string, meta: Readonly<Record<string, string>>): Promise<Result<IssuedToken>>;
  /** Checks a token. With `stale`, any server may answer, including one that has not heard of a new token yet. */
  isValid(token: Secret, mode: "stale" | "consistent"): Promise<Result<boolean>>;
  logout(token: Secret): Promise<Result<unknown>>;
  /**
   * Watches a query. `owner` is the ID of an allocation. The connections to Consul are shared equally among the owners.
   */
  watch(query: ConsulQuery, access: Access, observer: ConsulObserver, owner: string): Disposable;
  readEntry(kind: string, name: string, access: Access): Promise<Result<ConsulEntry | null>>;
  /** Fails with `conflict` unless the entry still has this index. An entry that does not exist has the index 0. */
  writeEntry(entry: ConsulEntry, modifyIndex: number, access: Access): Promise<Result<unknown>>;
  /** Opens a connection on which plain HTTP can be sent to the Consul agent. No token is added. */
  connect(): Duplex;
  close(): void;
}

export interface ClusterSettings {
  readonly name: string;
  /** False for the default cluster of an agent whose configuration does not mention Consul. */
  readonly isConfigured: boolean;
  readonly authMethods: Readonly<Record<"service" | "task", string>>;
  /** Whether the templates of a task without an identity use the token of the agent. */
  readonly lendsAgentToken: boolean;
  /** The names under which servers and clients register themselves. Jobs may not use them. */
  readonly agentServiceNames?: readonly string[];
  connect(): Promise<Result<ConsulApi>>;
}

export interface ConsulPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly outages: Outages;
}

/** The parts of Drover's client that this module uses. An agent that runs only a server has none. */
export interface ConsulNode {
  readonly id: string;
  readonly stateDirectory: string;
  /** Returns the signed identity of a workload, or an empty string if it has none. */
  sign(name: WorkloadName, signal: AbortSignal): Promise<Result<string>>;
  isLive(allocId: string): boolean;
}
