import type { Secret } from "#core/base";
import type { DiscoveryChain, ExposedPath, HealthRow, Intention, Protocol } from "#core/mesh";

export type { ExposedPath, Protocol };

/** A certificate with its private key. */
export interface Certificate {
  readonly certificatePem: string;
  readonly privateKeyPem: Secret;
}

/** The complete input for the configuration of one sidecar. Equal snapshots give equal configurations. */
export interface ProxySnapshot {
  /** The ID of the proxy's own registration. */
  readonly id: string;
  /** The service that the proxy belongs to, which is also its identity in the mesh. */
  readonly service: string;
  readonly datacenter: string;
  readonly trustDomain: string;
  /** All root certificates of the mesh, each in PEM format. */
  readonly roots: readonly string[];
  readonly leaf: Certificate;
  readonly inbound: Inbound;
  readonly upstreams: readonly Upstream[];
  readonly transparent?: Transparent | undefined;
}

/** The settings of a proxy to which all outgoing connections of its service are redirected. */
export interface Transparent {
  readonly port: number;
  /** The services that are reached at virtual addresses. The local ports of these upstreams are not used. */
  readonly destinations: readonly { readonly addresses: readonly [string, ...string[]]; readonly upstream: Upstream }[];
}

/** The settings for requests to the proxy's own service. */
export interface Inbound {
  readonly address: string;
  readonly port: number;
  readonly protocol: Protocol;
  /** The address at which the service itself listens. */
  readonly localAddress: string;
  readonly localPort: number;
  readonly intentions: readonly Intention[];
  /** Whether calls are allowed if no intention matches. */
  readonly defaultAllow: boolean;
  readonly localConnectTimeoutMs: number;
  /** The time limit for requests to the service. Undefined keeps Envoy's default of 15 s; 0 means no limit. */
  readonly localRequestTimeoutMs: number | undefined;
  readonly maxConnections: number | undefined;
  readonly exposedPaths: readonly ExposedPath[];
}

/** A service that the proxy's own service calls through a local port. */
export interface Upstream {
  /**
   * The service's name, followed by `?dc=DATACENTER` if it is in another datacenter. Listeners and routes are named
   * after it.
   */
  readonly id: string;
  readonly bindAddress: string;
  readonly bindPort: number;
  readonly chain: DiscoveryChain;
  /**
   * The instances of each target in the discovery chain, by the target's ID. Targets whose instances are not known yet
   * are missing.
   */
  readonly instances: ReadonlyMap<string, readonly HealthRow[]>;
  /** The mesh gateways through which targets in other datacenters are reached, by the gateways' datacenter. */
  readonly gateways: ReadonlyMap<string, readonly HealthRow[]>;
  readonly limits: UpstreamLimits;
  readonly passiveHealthCheck: PassiveHealthCheck;
  /** The time limit for connecting; overrides the one in the discovery chain. */
  readonly connectTimeoutMs: number | undefined;
  /**
   * The share of requests that is copied to a subset. This is an extension by Drover; Consul's configuration entries
   * have no such setting.
   */
  readonly mirror: Mirror | undefined;
}

export const noLimits: UpstreamLimits = {
  maxConnections: undefined,
  maxPendingRequests: undefined,
  maxConcurrentRequests: undefined,
};

export const noPassiveHealthCheck: PassiveHealthCheck = {
  intervalMs: undefined,
  maxFailures: undefined,
  enforcingConsecutive5xx: undefined,
  maxEjectionPercent: undefined,
  baseEjectionTimeMs: undefined,
};

export interface UpstreamLimits {
  readonly maxConnections: number | undefined;
  readonly maxPendingRequests: number | undefined;
  readonly maxConcurrentRequests: number | undefined;
}

export interface PassiveHealthCheck {
  readonly intervalMs: number | undefined;
  readonly maxFailures: number | undefined;
  readonly enforcingConsecutive5xx: number | undefined;
  readonly maxEjectionPercent: number | undefined;
  readonly baseEjectionTimeMs: number | undefined;
}

/** Copies a share of the requests to a subset. The caller does not wait for the answers to the copies. */
export interface Mirror {
  readonly subset: string;
  readonly percent: number;
}
