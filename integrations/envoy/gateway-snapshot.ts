import type { HealthRow, Intention } from "#core/mesh";
import type { Certificate, Protocol, ProxySnapshot, Upstream } from "./snapshot.ts";

/** The fields that all kinds of gateways have. */
interface GatewayCommon {
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly address: string;
  readonly port: number;
}

/**
 * The input for an ingress gateway, which accepts unencrypted traffic from outside and passes it on to services in the
 * mesh.
 */
export interface IngressSnapshot extends Omit<GatewayCommon, "port"> {
  /** The gateway's own service, which is also its identity in the mesh. */
  readonly service: string;
  readonly roots: readonly string[];
  readonly leaf: Certificate;
  readonly listeners: readonly IngressListener[];
}

export interface IngressListener {
  readonly port: number;
  readonly protocol: Protocol;
  readonly services: readonly IngressService[];
}

export interface IngressService {
  /** The host names for which the service answers. If there are none, it answers for `NAME.ingress.*`. */
  readonly hosts: readonly string[];
  readonly upstream: Upstream;
}

/** The input for a terminating gateway, which passes traffic from the mesh on to services without a sidecar. */
export interface TerminatingSnapshot extends GatewayCommon {
  /** The namespace of the services. If it is omitted, the namespace `default` is used. */
  readonly namespace?: string;
  readonly roots: readonly string[];
  readonly services: readonly TerminatedService[];
  readonly defaultAllow: boolean;
}

export interface TerminatedService {
  readonly name: string;
  readonly protocol: Protocol;
  readonly leaf: Certificate;
  readonly intentions: readonly Intention[];
  /** The instances of each subset. The empty name stands for all instances. */
  readonly instances: ReadonlyMap<string, readonly HealthRow[]>;
  /**
   * The TLS settings for connections to the service, as paths on the gateway's machine. They are undefined for
   * unencrypted connections.
   */
  readonly tls: OutsideTls | undefined;
}

export interface OutsideTls {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly sni: string;
}

/**
 * The input for a mesh gateway, which passes on traffic between datacenters. It reads only the TLS server name (SNI)
 * and decrypts nothing.
 */
export interface MeshGatewaySnapshot extends GatewayCommon {
  /** The services of this datacenter, with their instances for each subset. */
  readonly services: readonly {
    /** It is `default` if it is missing. */
    readonly namespace?: string;
    readonly name: string;
    readonly subset: string;
    readonly rows: readonly HealthRow[];
  }[];
  /** The mesh gateways of the other datacenters. */
  readonly remotes: ReadonlyMap<string, readonly HealthRow[]>;
}

/** Describes an ingress gateway as a caller of its upstreams, like a sidecar but without a service of its own. */
export function callerOf({ service, datacenter, trustDomain, roots, leaf, address }: IngressSnapshot): ProxySnapshot {
  return {
    id: service,
    service,
    datacenter,
    trustDomain,
    roots,
    leaf,
    inbound: {
      address,
      port: 0,
      protocol: "tcp",
      localAddress: address,
      localPort: 0,
      intentions: [],
      defaultAllow: false,
      localConnectTimeoutMs: 0,
      localRequestTimeoutMs: undefined,
      maxConnections: undefined,
      exposedPaths: [],
    },
    upstreams: [],
  };
}
