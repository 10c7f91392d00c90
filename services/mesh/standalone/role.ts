import type { ServiceRegistration, ReadAccess } from "#integrations/consul";
import type { ConsulView } from "#mesh/consul";
import type { SourceObserver } from "#mesh/source";
import type { NamedPort } from "./ports.ts";

export interface RoleObserver extends SourceObserver {
  /** Called when the service that the proxy belongs to no longer exists. */
  gone(): void;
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
  begin(consul: ConsulView, port: number, observer: RoleObserver): Disposable;
}
