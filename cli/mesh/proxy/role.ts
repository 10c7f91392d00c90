import type { Failure } from "#core/base";
import type { ServiceRegistration, ReadAccess, Watches } from "#integrations/consul";
import type { Resource } from "#integrations/envoy";
import type { NamedPort } from "./ports.ts";

/** The port, datacenter and default policy with which a proxy runs. */
export interface Place {
  /** The port of the proxy, or 0 if it has none of its own. */
  readonly port: number;
  readonly datacenter: string;
  /**
   * Whether calls are allowed if no intention matches. It is used only if Consul's answers contain no default policy.
   */
  readonly defaultAllow: boolean;
}

export interface RoleObserver {
  /** Receives the complete configuration for Envoy whenever it changes. */
  changed(resources: readonly Resource[]): void;
  /** Called when the service that the proxy belongs to no longer exists. */
  gone(): void;
  degraded(reason: Failure): void;
  recovered(): void;
}

/** The differences between sidecars and the kinds of gateways. Everything else is the same for all proxies. */
export interface ProxyRole {
  readonly proxyId: string;
  readonly kind: "connect-proxy" | "ingress-gateway" | "terminating-gateway" | "mesh-gateway";
  /** The service that the proxy belongs to, as `mesh status` shows it. */
  readonly service: string;
  /** The ID of the service instance that a sidecar belongs to; for a gateway, its own ID. */
  readonly serviceId: string;
  /** The proxy's own service name in Consul's catalogue. */
  readonly name: string;
  readonly bindAddress: string;
  readonly bindPort: number | undefined;
  /** The parts of the catalogue that the proxy's token must be allowed to read. */
  readonly readAccess: ReadAccess;
  /** Ports that the user named for other listeners. */
  readonly namedPorts: readonly NamedPort[];
  /** Whether the proxy has one port of its own. An ingress gateway does not: its configuration entry lists the ports. */
  readonly hasPort: boolean;
  registration(port: number, isReady: boolean): ServiceRegistration;
  begin(watches: Watches, place: Place, observer: RoleObserver): Disposable;
}
