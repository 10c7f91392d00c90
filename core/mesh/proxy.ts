/**
 * Declares the settings of a proxy that come from its registration. Everything else in its configuration comes from the
 * mesh.
 */

export type Protocol = "tcp" | "http" | "http2" | "grpc";

/** Settings that Consul passes on without interpreting them. */
export type Opaque = Readonly<Record<string, unknown>>;

/** The service name that Consul gives to mesh gateways by default. */
export const MESH_GATEWAY = "mesh-gateway";

export type ProxyDefinition = SidecarDefinition | GatewayDefinition;

interface CommonDefinition {
  /** The ID of the proxy's own registration. */
  readonly id: string;
  /** The proxy's identity in the mesh. For a gateway, it is also the name of its configuration entry. */
  readonly service: string;
  readonly bindAddress: string;
  /** The port to which other proxies connect. An ingress gateway has none, because its entry lists its ports. */
  readonly port: number;
  /** The service name under which mesh gateways are registered in all datacenters. */
  readonly gatewayService: string;
}

export interface SidecarDefinition extends CommonDefinition {
  readonly kind: "connect-proxy";
  /** The address at which the service itself listens. */
  readonly localAddress: string;
  readonly localPort: number;
  readonly upstreams: readonly UpstreamOption[];
  readonly exposedPaths: readonly ExposedPath[];
  /** The settings of Consul's `Proxy.Config`. */
  readonly config: Opaque;
  /** The port to which the outgoing connections of the service are redirected. Only a transparent proxy has one. */
  readonly outboundPort?: number | undefined;
}

export interface GatewayDefinition extends CommonDefinition {
  readonly kind: "ingress-gateway" | "terminating-gateway" | "mesh-gateway";
}

/** A service that a sidecar makes available at a local port. */
export interface UpstreamOption {
  readonly service: string;
  /** The namespace of the service in the native mesh, if the caller names one. */
  readonly namespace?: string;
  readonly datacenter: string | undefined;
  readonly bindAddress: string;
  readonly bindPort: number;
  /** The settings of Consul's `Proxy.Upstreams[].Config`. */
  readonly config?: Opaque;
  /** The mesh gateway mode for a service in another datacenter. This overrides the mode in the configuration entries. */
  readonly meshGateway?: string;
}

/**
 * A path of the service that can be requested without TLS and without an identity, for health checks and monitoring
 * systems.
 */
export interface ExposedPath {
  readonly listenerPort: number;
  readonly path: string;
  readonly localPort: number;
  readonly protocol: Protocol;
}

/** Returns the address at which a proxy offers its statistics to Prometheus, if its settings name one. */
export function metricsPlaceOf(config: Opaque): { readonly address: string; readonly port: number } | undefined {
  const written = config["envoy_prometheus_bind_addr"];
  const match = typeof written === "string" ? /^\[?([\da-f.:]*?)\]?:(\d{1,5})$/i.exec(written) : null;
  return match ? { address: match[1] || "0.0.0.0", port: Number(match[2]) } : undefined;
}
