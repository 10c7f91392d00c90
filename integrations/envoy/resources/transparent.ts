import type { ClusterJson } from "#envoy/envoy/config/cluster/v3/cluster";
import type { ListenerJson } from "#envoy/envoy/config/listener/v3/listener";
import type { Transparent } from "../snapshot.ts";
import { breakersOf } from "./clusters.ts";
import { socketAddress, typed } from "./common.ts";
import { exclusive, networkRbac, tcpProxy } from "./filters.ts";
import { outboundFilters } from "./listeners.ts";

const NAME = "outbound_listener";
const PASSTHROUGH = "original-destination";
export const ORIGINAL_DESTINATION = "envoy.extensions.filters.listener.original_dst.v3.OriginalDst";

/** Returns the cluster that connects to whatever address the task has asked for. */
export function passthroughCluster(): ClusterJson {
  const settings = { connectTimeout: "5s", circuitBreakers: breakersOf() } as const;
  return { name: PASSTHROUGH, type: "ORIGINAL_DST", lbPolicy: "CLUSTER_PROVIDED", ...settings };
}

/** Returns the listener that gets the redirected connections of a group, and tells them apart by their destination. */
export function outboundListener({ port, destinations }: Transparent): ListenerJson {
  const routed = destinations.map(({ addresses, upstream }) => ({
    filterChainMatch: { prefixRanges: addresses.map((addressPrefix) => ({ addressPrefix, prefixLen: 32 })) },
    filters: outboundFilters(upstream),
  }));
  // Connections to these ranges are refused. An unknown virtual address leads nowhere, and a connection to the
  // listener's own loopback address would be forwarded in a loop.
  const prefixRanges = [
    { addressPrefix: "240.0.0.0", prefixLen: 4 },
    { addressPrefix: "127.0.0.0", prefixLen: 8 },
  ];
  const passOn = tcpProxy(`upstream.${PASSTHROUGH}`, PASSTHROUGH);
  const refused = { filterChainMatch: { prefixRanges }, filters: [networkRbac({ action: "ALLOW" }), passOn] };
  return {
    name: `${NAME}:127.0.0.1:${port}`,
    address: socketAddress("127.0.0.1", port),
    statPrefix: NAME,
    trafficDirection: "OUTBOUND",
    ...exclusive,
    listenerFilters: [{ name: "envoy.filters.listener.original_dst", typedConfig: typed(ORIGINAL_DESTINATION) }],
    filterChains: [...routed, refused],
    defaultFilterChain: { filters: [passOn] },
  };
}
