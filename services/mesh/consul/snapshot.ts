import type { ExposedPath, ProxySnapshot, Upstream } from "#integrations/envoy";
import {
  exposedPathsOf,
  type Place,
  settingsOf,
  sidecarId,
  type SidecarOptions,
  type UpstreamOption,
  upstreamSettings,
} from "#mesh/source";
import { chainKey } from "./chain-watches.ts";
import type { ProxyFacts } from "./sidecar.ts";

/** Builds the snapshot of a sidecar from Consul's data. Returns undefined while its service is not registered. */
export function snapshotOf(
  options: SidecarOptions,
  facts: ProxyFacts,
  { port, datacenter, defaultAllow }: Place,
): ProxySnapshot | undefined {
  const { parent, roots, leaf, intentions } = facts;
  if (!parent) return undefined;
  const settings = settingsOf(
    facts.proxyDefaults?.["Config"] as Readonly<Record<string, unknown>> | undefined,
    facts.serviceDefaults?.["Protocol"] as string | undefined,
    options.config,
  );
  return {
    id: sidecarId(options),
    service: parent.Service,
    datacenter,
    trustDomain: roots.TrustDomain,
    roots: roots.Roots.map((root) => root.RootCert),
    leaf,
    inbound: {
      address: options.bindAddress,
      port,
      localAddress: parent.Address === "" ? "127.0.0.1" : parent.Address,
      localPort: parent.Port,
      intentions,
      defaultAllow: facts.defaultPolicy === undefined ? defaultAllow : facts.defaultPolicy !== "deny",
      exposedPaths: exposedOf(options, facts),
      ...settings,
    },
    upstreams: options.upstreams.flatMap((upstream) => upstreamOf(upstream, facts) ?? []),
  };
}

/**
 * Collects the exposed paths. If several settings name the same port, the command line wins over service-defaults, and
 * those win over proxy-defaults.
 */
function exposedOf({ exposedPaths }: SidecarOptions, { serviceDefaults, proxyDefaults }: ProxyFacts): ExposedPath[] {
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
