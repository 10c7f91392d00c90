/** The parts of a snapshot that are built in the same way for every provider. */
import { isIPv4 } from "node:net";
import type { ExposedPath, Intention, Protocol, SidecarDefinition, UpstreamOption } from "#core/mesh";
import type { ConfigEntry, GatewayService } from "#integrations/consul";
import type { Certificate, IngressListener, ProxySnapshot, Transparent, Upstream } from "#integrations/envoy";
import { chainKey, type Chains } from "./chains.ts";
import { exposedPathsOf, settingsOf, upstreamSettings } from "./settings.ts";
import { virtualAddresses } from "./transparent.ts";

/** The data from which a sidecar's configuration is built. */
export interface ProxyFacts {
  readonly roots: { readonly TrustDomain: string; readonly Roots: readonly { readonly RootCert: string }[] };
  readonly leaf: Certificate;
  readonly intentions: readonly Intention[];
  /** The policy for calls that no intention matches, or undefined if Consul's answers do not contain it. */
  readonly defaultPolicy: string | undefined;
  readonly proxyDefaults: ConfigEntry | null;
  readonly serviceDefaults: ConfigEntry | null;
  readonly chains: Chains;
  /** The services that a transparent proxy may call. */
  readonly destinations: readonly string[];
}

type InboundFacts = Omit<ProxyFacts, "chains" | "destinations">;
export type OutboundPart = Pick<ProxySnapshot, "upstreams" | "transparent">;
/** The part of a sidecar's snapshot that does not depend on the services that it calls. */
export type InboundPart = Omit<ProxySnapshot, keyof OutboundPart>;
/** The part of a sidecar's definition from which its `OutboundPart` follows. */
export type Caller = Pick<SidecarDefinition, "service" | "upstreams" | "outboundPort">;
type FindUpstream = (option: UpstreamOption) => Upstream | undefined;

interface Place {
  readonly datacenter: string;
  readonly defaultAllow: boolean;
}

/** Builds the snapshot of a sidecar. */
export function snapshotOf(proxy: SidecarDefinition, facts: ProxyFacts, place: Place): ProxySnapshot {
  const outbound = outboundOf(proxy, facts.destinations, (option) => upstreamOf(option, facts));
  return { ...inboundOf(proxy, facts, place), ...outbound };
}

export function inboundOf(
  proxy: SidecarDefinition,
  facts: InboundFacts,
  { datacenter, defaultAllow }: Place,
): InboundPart {
  const { roots, leaf, intentions } = facts;
  const settings = settingsOf(
    facts.proxyDefaults?.["Config"] as Readonly<Record<string, unknown>> | undefined,
    facts.serviceDefaults?.["Protocol"] as string | undefined,
    proxy.config,
  );
  return {
    id: proxy.id,
    service: proxy.service,
    datacenter,
    trustDomain: roots.TrustDomain,
    roots: roots.Roots.map((root) => root.RootCert),
    leaf,
    inbound: {
      address: proxy.bindAddress,
      port: proxy.port,
      localAddress: proxy.localAddress,
      localPort: proxy.localPort,
      intentions,
      defaultAllow: facts.defaultPolicy === undefined ? defaultAllow : facts.defaultPolicy !== "deny",
      exposedPaths: exposedOf(proxy, facts),
      ...settings,
    },
  };
}

/** Upstreams that `find` does not know are left out. */
export function outboundOf(proxy: Caller, destinations: readonly string[], find: FindUpstream): OutboundPart {
  return {
    upstreams: proxy.upstreams.map(find).filter((upstream) => upstream !== undefined),
    transparent: transparentOf(proxy, destinations, find),
  };
}

function transparentOf(
  { outboundPort: port, upstreams }: Caller,
  services: readonly string[],
  find: FindUpstream,
): Transparent | undefined {
  if (port === undefined) return undefined;
  const found = [...virtualAddresses(services)].flatMap(([service, address]) => {
    const named = upstreams.find((each) => chainKey(each) === service);
    const upstream = find(named ?? { service, datacenter: undefined, bindAddress: address, bindPort: 0 });
    return upstream ? [{ upstream, address, ofConsul: consulAddressOf(upstream) }] : [];
  });
  const destinations = found.map(({ upstream, address, ofConsul }): Transparent["destinations"][number] => {
    const isUnique = ofConsul !== undefined && found.filter((other) => other.ofConsul === ofConsul).length === 1;
    return { upstream, addresses: isUnique ? [address, ofConsul] : [address] };
  });
  return { port, destinations };
}

/** Returns the virtual address that Consul 1.11 and newer give to a service, and that Consul's DNS returns. */
function consulAddressOf({ id, instances }: Upstream): string | undefined {
  const row = [...instances.values()].flat().find((each) => each.Service.Proxy?.DestinationServiceName === id);
  const address = row?.Service.TaggedAddresses?.["consul-virtual"]?.Address ?? "";
  return isIPv4(address) && address.startsWith("240.") ? address : undefined;
}

/**
 * Collects the exposed paths. If several settings name the same port, the registration wins over service-defaults, and
 * those win over proxy-defaults.
 */
function exposedOf(
  { exposedPaths }: SidecarDefinition,
  { serviceDefaults, proxyDefaults }: InboundFacts,
): ExposedPath[] {
  const entries = [serviceDefaults, proxyDefaults].flatMap((entry) => exposedPathsOf(entry?.["Expose"]));
  const byPort = new Map([...exposedPaths, ...entries].toReversed().map((each) => [each.listenerPort, each]));
  return [...byPort.values()].toReversed();
}

export function upstreamOf(
  option: UpstreamOption,
  { chains, serviceDefaults }: Pick<ProxyFacts, "chains" | "serviceDefaults">,
): Upstream | undefined {
  const key = chainKey(option);
  const chain = chains.chain(key);
  if (!chain) return undefined;
  return {
    id: key,
    bindAddress: option.bindAddress,
    bindPort: option.bindPort,
    chain,
    instances: chains.instances(key),
    gateways: chains.gateways,
    ...upstreamSettings(serviceDefaults, option),
    mirror: chains.mirror(key),
  };
}

/** Groups the services of an ingress gateway by the ports on which it listens for them. */
export function ingressListeners(
  rows: readonly GatewayService[],
  chains: Chains,
  bindAddress: string,
): IngressListener[] {
  const ports = [...new Set(rows.map((row) => row.Port ?? 0))].toSorted((left, right) => left - right);
  return ports.map((port) => {
    const own = rows.filter((row) => row.Port === port);
    const services = own.flatMap(({ Service: { Name: service }, Hosts: hosts }) => {
      const option = { service, datacenter: undefined, bindAddress, bindPort: port };
      const upstream = upstreamOf(option, { chains, serviceDefaults: null });
      return upstream ? [{ hosts: hosts ?? [], upstream }] : [];
    });
    return { port, protocol: (own[0]?.Protocol ?? "tcp") as Protocol, services };
  });
}
