import type { DiscoveryChain, HealthRow, UpstreamOption } from "#core/mesh";
import type { Mirror } from "#integrations/envoy";

/** A service that the proxy calls, possibly in another namespace or datacenter. */
export type Called = Pick<UpstreamOption, "service" | "namespace" | "datacenter" | "meshGateway">;

/** A provider describes the services that a proxy calls through this interface. The keys come from `chainKey`. */
export interface Chains {
  chain(key: string): DiscoveryChain | undefined;
  /** The instances of each target of a chain, by the target's ID. */
  instances(key: string): ReadonlyMap<string, readonly HealthRow[]>;
  mirror(key: string): Mirror | undefined;
  readonly gateways: ReadonlyMap<string, readonly HealthRow[]>;
}

export function chainKey({ service, namespace, datacenter }: Called): string {
  const name = namespace === undefined ? service : `${namespace}/${service}`;
  return datacenter === undefined ? name : `${name}?dc=${datacenter}`;
}

/** Changes the gateway mode of all targets, as Consul does when it compiles a chain with `OverrideMeshGateway`. */
export function withGatewayMode(chain: DiscoveryChain, mode: string | undefined): DiscoveryChain {
  if (mode === undefined) return chain;
  const targets = Object.entries(chain.Targets).map(([id, target]) => [id, { ...target, MeshGateway: { Mode: mode } }]);
  return { ...chain, Targets: Object.fromEntries(targets) as DiscoveryChain["Targets"] };
}
