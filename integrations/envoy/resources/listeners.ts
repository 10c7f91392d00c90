import { hasPathRule, type Intention, isHttp, usesHttp2 } from "#core/mesh";
import type { ListenerJson } from "#envoy/envoy/config/listener/v3/listener";
import type { RouteConfigurationJson } from "#envoy/envoy/config/route/v3/route";
import type { RBACJson } from "#envoy/envoy/config/rbac/v3/rbac";
import type { RouteActionJson } from "./route-types.ts";
import type { FilterJson as NetworkFilterJson } from "#envoy/envoy/config/listener/v3/listener_components";
import type { Protocol, ProxySnapshot, Upstream } from "../snapshot.ts";
import { alpnOf, clusterNameOf, exposedClusterName } from "./clusters.ts";
import { LOCAL_APP, overAds, seconds, socketAddress, typed } from "./common.ts";
import { connectionManager, exclusive, grpcFilters, networkRbac, router, tcpProxy, tlsInspector } from "./filters.ts";
import { rbacOf } from "./rbac.ts";
import { downstreamTls } from "./tls.ts";

const RBAC_FILTER = "envoy.filters.http.rbac";
export const PUBLIC_LISTENER = "public_listener";

export function publicListenerName({ inbound }: ProxySnapshot): string {
  return `${PUBLIC_LISTENER}:${inbound.address}:${inbound.port}`;
}

/** Returns the listener to which other proxies connect. The identity of a client is checked before anything else. */
export function publicListener(snapshot: ProxySnapshot): ListenerJson {
  const { inbound, service } = snapshot;
  const filters = isHttp(inbound.protocol)
    ? [guardedHttp(PUBLIC_LISTENER, inbound.protocol, inbound.intentions)]
    : tcpInbound(snapshot);
  return {
    name: publicListenerName(snapshot),
    address: socketAddress(inbound.address, inbound.port),
    statPrefix: PUBLIC_LISTENER,
    trafficDirection: "INBOUND",
    ...exclusive,
    // A TCP proxy connects to the service at once. The inspector waits for a handshake, so probes do not get that far.
    ...(!isHttp(inbound.protocol) && { listenerFilters: [tlsInspector] }),
    filterChains: [{ filters, transportSocket: downstreamTls(service, alpnOf(inbound.protocol)) }],
  };
}

function tcpInbound(snapshot: ProxySnapshot): NetworkFilterJson[] {
  const { inbound, trustDomain } = snapshot;
  const rules = rbacOf(inbound.intentions, { trustDomain, defaultAllow: inbound.defaultAllow, isHttp: false });
  return [networkRbac(rules), tcpProxy(PUBLIC_LISTENER, LOCAL_APP)];
}

/**
 * Returns the HTTP filter of a listener with access control. The intentions are sent with the routes instead of the
 * listener: a change then applies to the next request on every open connection, and the listener is not replaced. The
 * listener changes only when the first path rule is added or the last one is removed, which turns path normalization on
 * or off. Until the routes arrive, every request is denied.
 */
export function guardedHttp(name: string, protocol: Protocol, intentions: readonly Intention[]): NetworkFilterJson {
  const manager = {
    statPrefix: name,
    rds: { configSource: overAds, routeConfigName: name },
    httpFilters: [
      ...(protocol === "grpc" ? grpcFilters() : []),
      {
        name: RBAC_FILTER,
        typedConfig: typed("envoy.extensions.filters.http.rbac.v3.RBAC", { rules: { action: "ALLOW" } }),
      },
      router(),
    ],
    // Services understand `/x/../admin` and `//admin` as `/admin`, so a rule for a path must also match these spellings.
    ...(hasPathRule(intentions) && { normalizePath: true, mergeSlashes: true }),
    forwardClientCertDetails: "APPEND_FORWARD",
    setCurrentClientCertDetails: { subject: true, cert: true, chain: true, dns: true, uri: true },
    ...(usesHttp2(protocol) && { http2ProtocolOptions: {} }),
  };
  return connectionManager(manager);
}

/** Returns the routes for incoming requests: all go to the proxy's own service if the intentions allow them. */
export function publicRoutes({ inbound, trustDomain }: ProxySnapshot): RouteConfigurationJson {
  const rules = rbacOf(inbound.intentions, { trustDomain, defaultAllow: inbound.defaultAllow, isHttp: true });
  const timeout = inbound.localRequestTimeoutMs;
  const route = { cluster: LOCAL_APP, ...(timeout !== undefined && { timeout: seconds(timeout) }) };
  return guardedRoutes(PUBLIC_LISTENER, rules, route);
}

/** Returns a single route for all requests, together with the intentions that apply to it. */
export function guardedRoutes(name: string, rules: RBACJson, route: RouteActionJson): RouteConfigurationJson {
  const decided = typed("envoy.extensions.filters.http.rbac.v3.RBACPerRoute", { rbac: { rules } });
  return {
    name,
    virtualHosts: [
      {
        name,
        domains: ["*"],
        routes: [{ match: { prefix: "/" }, route }],
        typedPerFilterConfig: { [RBAC_FILTER]: decided },
      },
    ],
    validateClusters: true,
  };
}

/** Returns the listener through which the proxy's own service calls an upstream. */
export function upstreamListener(upstream: Upstream): ListenerJson {
  const { id, bindAddress, bindPort } = upstream;
  const filters = outboundFilters(upstream);
  return {
    name: `${id}:${bindAddress}:${bindPort}`,
    address: socketAddress(bindAddress, bindPort),
    statPrefix: `upstream.${id}`,
    trafficDirection: "OUTBOUND",
    ...exclusive,
    filterChains: [{ filters }],
  };
}

export function outboundFilters(upstream: Upstream): NetworkFilterJson[] {
  return isHttp(upstream.chain.Protocol) ? httpOutbound(upstream) : tcpOutbound(upstream);
}

function httpOutbound({ id, chain }: Upstream): NetworkFilterJson[] {
  const manager = {
    statPrefix: `upstream.${id}`,
    rds: { configSource: overAds, routeConfigName: id },
    httpFilters: [...(chain.Protocol === "grpc" ? grpcFilters() : []), router()],
    ...(usesHttp2(chain.Protocol) && { http2ProtocolOptions: {} }),
  };
  return [connectionManager(manager)];
}

/**
 * Returns the filters for a TCP upstream. Consul does not split TCP traffic, so its discovery chain leads to a single
 * cluster.
 */
function tcpOutbound({ id, chain }: Upstream): NetworkFilterJson[] {
  const start = chain.Nodes[chain.StartNode];
  return start ? [tcpProxy(`upstream.${id}`, clusterNameOf(chain, start))] : [];
}

export function exposedListener(
  { path, listenerPort, localPort, protocol }: ProxySnapshot["inbound"]["exposedPaths"][number],
  address: string,
): ListenerJson {
  const name = `exposed_path_${path.replace(/[^A-Za-z0-9]+/g, "")}:${listenerPort}`;
  const manager = {
    statPrefix: name,
    routeConfig: {
      name,
      virtualHosts: [
        { name, domains: ["*"], routes: [{ match: { path }, route: { cluster: exposedClusterName(localPort) } }] },
      ],
    },
    httpFilters: [router()],
    ...(usesHttp2(protocol) && { http2ProtocolOptions: {} }),
  };
  return {
    name,
    address: socketAddress(address, listenerPort),
    trafficDirection: "INBOUND",
    ...exclusive,
    filterChains: [{ filters: [connectionManager(manager)] }],
  };
}
