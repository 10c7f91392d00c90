import type { ExposedPath, Intention, SidecarDefinition, UpstreamOption } from "#core/mesh";
import type { CaRoots, ConfigEntry, Leaf } from "#integrations/consul";
import type { ProxySnapshot, Upstream } from "#integrations/envoy";
import { exposedPathsOf, settingsOf, upstreamSettings } from "#mesh/source";
import { chainKey, type ChainWatches } from "./chain-watches.ts";
import type { ConsulView } from "./watch-set.ts";

/** The Consul data from which a sidecar's configuration is built. */
export interface ProxyFacts {
  readonly roots: CaRoots;
  readonly leaf: Leaf;
  readonly intentions: readonly Intention[];
  /** The policy for calls that no intention matches, or undefined if Consul's answers do not contain it. */
  readonly defaultPolicy: string | undefined;
  readonly proxyDefaults: ConfigEntry | null;
  readonly serviceDefaults: ConfigEntry | null;
  readonly chains: ChainWatches;
}

/** Builds the snapshot of a sidecar from Consul's data. */
export function snapshotOf(
  proxy: SidecarDefinition,
  facts: ProxyFacts,
  { datacenter, defaultAllow }: ConsulView,
): ProxySnapshot {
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
    upstreams: proxy.upstreams.flatMap((upstream) => upstreamOf(upstream, facts) ?? []),
  };
}

/**
 * Collects the exposed paths. If several settings name the same port, the registration wins over service-defaults, and
 * those win over proxy-defaults.
 */
function exposedOf({ exposedPaths }: SidecarDefinition, { serviceDefaults, proxyDefaults }: ProxyFacts): ExposedPath[] {
  const entries = [serviceDefaults, proxyDefaults].flatMap((entry) => exposedPathsOf(entry?.["Expose"]));
  const byPort = new Map([...exposedPaths, ...entries].toReversed().map((each) => [each.listenerPort, each]));
  return [...byPort.values()].toReversed();
}

function upstreamOf(option: UpstreamOption, { chains, serviceDefaults }: ProxyFacts): Upstream | undefined {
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
