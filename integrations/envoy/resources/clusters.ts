import {
  type ChainNode,
  type ChainTarget,
  type DiscoveryChain,
  isHttp,
  type LoadBalancer,
  serviceUri,
  usesHttp2,
} from "#core/mesh";
import { parseDuration } from "#core/values";
import type { CircuitBreakersJson } from "#envoy/envoy/config/cluster/v3/circuit_breaker";
import type { ClusterJson } from "#envoy/envoy/config/cluster/v3/cluster";
import type { OutlierDetectionJson } from "#envoy/envoy/config/cluster/v3/outlier_detection";
import type { ProxySnapshot, Upstream } from "../snapshot.ts";
import { LOCAL_APP, overAds, seconds, socketAddress, typed } from "./common.ts";
import { throughGateways } from "./endpoints.ts";
import { FAILOVER_PREFIX, probingInstances, probingThroughGateways } from "./failover.ts";
import { upstreamTls } from "./tls.ts";

const DEFAULT_CONNECT_MS = 5_000;

/**
 * The default limit for pending requests, and also for active ones. With Envoy's default of 1,024, requests fail with
 * status 503 if a burst reaches a version of a service to which no connection is open yet, or if the machine is busy. A
 * high limit is safe, because a sidecar serves only one caller. This limit is enough for 500 requests a second, even if
 * they all wait until Envoy's 15 s timeout.
 */
const REQUESTS_MAX = 8_192;
const roomForBursts = { maxPendingRequests: REQUESTS_MAX, maxRequests: REQUESTS_MAX } as const;

/** A cluster for a target of a discovery chain. */
export interface TargetCluster {
  readonly name: string;
  readonly target: ChainTarget;
}

/** Returns the cluster that leads to the proxy's own service. */
export function localCluster({ inbound }: ProxySnapshot): ClusterJson {
  const cluster = staticCluster(LOCAL_APP, inbound.localAddress, inbound.localPort, inbound);
  return { ...cluster, circuitBreakers: breakersOf({ maxConnections: inbound.maxConnections }) };
}

export function exposedClusterName(port: number): string {
  return `exposed_cluster_${port}`;
}

export function staticCluster(
  name: string,
  address: string,
  port: number,
  { protocol, localConnectTimeoutMs }: { readonly protocol: string; readonly localConnectTimeoutMs: number },
): ClusterJson {
  return {
    name,
    type: "STATIC",
    connectTimeout: seconds(localConnectTimeoutMs),
    loadAssignment: {
      clusterName: name,
      endpoints: [{ lbEndpoints: [{ endpoint: { address: socketAddress(address, port) } }] }],
    },
    ...protocolOptions(protocol),
  };
}

/** Returns the settings for HTTP/2 if the protocol needs it. Envoy's default is HTTP/1. */
export function protocolOptions(protocol: string): ClusterJson {
  if (!usesHttp2(protocol)) return {};
  const name = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";
  return {
    typedExtensionProtocolOptions: { [name]: typed(name, { explicitHttpConfig: { http2ProtocolOptions: {} } }) },
  };
}

/**
 * Returns the clusters of a discovery chain, one for each resolver. A resolver with failover gets a cluster for each of
 * its targets, and an aggregate cluster that combines them.
 */
export function chainClusters(snapshot: ProxySnapshot, upstream: Upstream): ClusterJson[] {
  const clusters: ClusterJson[] = [];
  for (const node of Object.values(upstream.chain.Nodes)) {
    if (node.Type !== "resolver" || !node.Resolver) continue;
    const choices = choicesOf(upstream.chain, node);
    for (const each of choices) {
      const probes = each === choices.at(-1) ? {} : probesOf(each.target, upstream, snapshot.datacenter);
      clusters.push({ ...targetCluster(snapshot, upstream, node, each), ...probes });
    }
    if (choices.length > 1) clusters.push(aggregate(clusterNameOf(upstream.chain, node), choices, node));
  }
  const mirror = mirrorCluster(upstream);
  return mirror ? [...clusters, targetCluster(snapshot, upstream, mirror.node, mirror)] : clusters;
}

/** Returns those clusters of a discovery chain that need endpoints. */
export function chainTargets(upstream: Upstream): TargetCluster[] {
  const { chain } = upstream;
  const targets = Object.values(chain.Nodes).flatMap((node) =>
    node.Type === "resolver" && node.Resolver ? choicesOf(chain, node) : [],
  );
  const mirror = mirrorCluster(upstream);
  return mirror ? [...targets, mirror] : targets;
}

function probesOf(target: ChainTarget, { instances }: Upstream, datacenter: string): ClusterJson {
  if (throughGateways(target, datacenter)) return probingThroughGateways();
  return probingInstances(instances.get(target.ID)?.length ?? 0);
}

/** The cluster that receives copies of requests. */
export interface MirrorCluster extends TargetCluster {
  readonly node: ChainNode;
  readonly percent: number;
  /** The name of the cluster that receives the regular requests for the mirror's subset. */
  readonly of: string;
}

/**
 * Returns the cluster for mirrored requests, or undefined if nothing is mirrored or the discovery chain does not lead
 * to the subset that should receive them. Mirrored requests need a cluster of their own. Otherwise Envoy would count
 * them like regular requests and hold their errors against the endpoints.
 */
export function mirrorCluster({ chain, mirror }: Upstream): MirrorCluster | undefined {
  if (mirror === undefined || !isHttp(chain.Protocol)) return undefined;
  for (const node of Object.values(chain.Nodes)) {
    const target = node.Resolver && chain.Targets[node.Resolver.Target];
    if (target?.Service !== chain.ServiceName || target.ServiceSubset !== mirror.subset) continue;
    const { percent } = mirror;
    return { name: `mirror~${target.Name}`, target, node, percent, of: clusterNameOf(chain, node) };
  }
  return undefined;
}

/** Returns the name by which routes refer to the cluster of a resolver. */
export function clusterNameOf({ Targets: targets }: DiscoveryChain, { Resolver: resolver }: ChainNode): string {
  const target = resolver && targets[resolver.Target];
  return target?.Name ?? target?.ID ?? "";
}

function choicesOf(chain: DiscoveryChain, node: ChainNode): TargetCluster[] {
  const { Target: first, Failover: failover } = node.Resolver ?? { Target: "" };
  const known = [first, ...(failover?.Targets ?? [])].flatMap((id) => chain.Targets[id] ?? []);
  if (known.length < 2) return known.map((target) => ({ name: target.Name, target }));
  return known.map((target, at) => ({ name: `${FAILOVER_PREFIX}${at}~${target.Name}`, target }));
}

/**
 * Combines the targets of a failover in an aggregate cluster, which uses the first target with healthy endpoints. Each
 * target keeps its own server name and identity.
 */
function aggregate(name: string, choices: readonly TargetCluster[], node: ChainNode): ClusterJson {
  return {
    name,
    connectTimeout: connectTimeout(node),
    lbPolicy: "CLUSTER_PROVIDED",
    clusterType: {
      name: "envoy.clusters.aggregate",
      typedConfig: typed("envoy.extensions.clusters.aggregate.v3.ClusterConfig", {
        clusters: choices.map((choice) => choice.name),
      }),
    },
  };
}

function targetCluster(
  snapshot: ProxySnapshot,
  upstream: Upstream,
  node: ChainNode,
  { name, target }: TargetCluster,
): ClusterJson {
  const protocol = upstream.chain.Protocol;
  const uris = [serviceUri(snapshot.trustDomain, target.Datacenter, target.Service, target.Namespace)];
  return {
    name,
    type: "EDS",
    edsClusterConfig: { edsConfig: overAds },
    connectTimeout: upstream.connectTimeoutMs === undefined ? connectTimeout(node) : seconds(upstream.connectTimeoutMs),
    commonLbConfig: { healthyPanicThreshold: { value: 0 } },
    circuitBreakers: breakersOf(upstream.limits),
    outlierDetection: outliersOf(upstream),
    transportSocket: upstreamTls(snapshot.service, { sni: target.SNI, uris, alpn: alpnOf(protocol) }),
    ...protocolOptions(protocol),
    ...balancing(node.LoadBalancer),
  };
}

export function alpnOf(protocol: string): readonly string[] {
  if (!isHttp(protocol)) return [];
  return usesHttp2(protocol) ? ["h2"] : ["http/1.1"];
}

function connectTimeout({ Resolver: resolver }: ChainNode): `${number}s` {
  const parsed = parseDuration(resolver?.ConnectTimeout ?? "");
  return seconds(typeof parsed === "number" && parsed > 0 ? parsed / 1e6 : DEFAULT_CONNECT_MS);
}

/** Returns the circuit breakers of a cluster. Request limits that are not given default to `REQUESTS_MAX`. */
export function breakersOf(limits: Partial<Upstream["limits"]> = {}): CircuitBreakersJson {
  const { maxConnections, maxPendingRequests, maxConcurrentRequests } = limits;
  const threshold = {
    ...roomForBursts,
    ...(maxConnections !== undefined && { maxConnections }),
    ...(maxPendingRequests !== undefined && { maxPendingRequests }),
    ...(maxConcurrentRequests !== undefined && { maxRequests: maxConcurrentRequests }),
  };
  return { thresholds: [threshold] };
}

function outliersOf({ passiveHealthCheck: check }: Upstream): OutlierDetectionJson {
  return {
    ...(check.intervalMs !== undefined && { interval: seconds(check.intervalMs) }),
    ...(check.maxFailures !== undefined && { consecutive5xx: check.maxFailures }),
    ...(check.enforcingConsecutive5xx !== undefined && { enforcingConsecutive5xx: check.enforcingConsecutive5xx }),
    ...(check.maxEjectionPercent !== undefined && { maxEjectionPercent: check.maxEjectionPercent }),
    ...(check.baseEjectionTimeMs !== undefined && { baseEjectionTime: seconds(check.baseEjectionTimeMs) }),
  };
}

const policies = new Map(
  Object.entries({
    random: "RANDOM",
    round_robin: "ROUND_ROBIN",
    least_request: "LEAST_REQUEST",
    ring_hash: "RING_HASH",
    maglev: "MAGLEV",
  } as const),
);

function balancing(balancer: LoadBalancer | undefined): ClusterJson {
  const policy = balancer?.Policy;
  const lbPolicy = policies.get(policy ?? "");
  if (lbPolicy === undefined) return {};
  const ring = balancer?.RingHashConfig;
  const least = balancer?.LeastRequestConfig;
  return {
    lbPolicy,
    ...(policy === "ring_hash" &&
      ring && {
        ringHashLbConfig: {
          ...(ring.MinimumRingSize !== undefined && { minimumRingSize: String(ring.MinimumRingSize) }),
          ...(ring.MaximumRingSize !== undefined && { maximumRingSize: String(ring.MaximumRingSize) }),
        },
      }),
    ...(policy === "least_request" &&
      least?.ChoiceCount && { leastRequestLbConfig: { choiceCount: least.ChoiceCount } }),
  };
}
