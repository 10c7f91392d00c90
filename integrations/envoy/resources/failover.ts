/** The cluster settings for every target of a failover except the last. */
import type { ClusterJson } from "#envoy/envoy/config/cluster/v3/cluster";
import { seconds, typed } from "./common.ts";

export const RAW_BUFFER = "envoy.extensions.transport_sockets.raw_buffer.v3.RawBuffer";
export const FAILOVER_PREFIX = "failover-target~";

/**
 * By default, Envoy moves a part of the requests to the next target as soon as a third of the instances are unhealthy.
 * With this factor, in per cent, one healthy instance in 10,000 keeps them all.
 */
export const keepsAllRequests = { overprovisioningFactor: 1_000_000 } as const;

/** One proxy probes at most this many instances of a target in a second. Larger targets are probed less often. */
const PROBES_PER_SECOND_MAX = 32;
const PROBE_TIMEOUT_MS = 1_500;
const SECOND_PROBE_MS = 250;
const PLAIN = { probe: true };

/**
 * Lets the caller's Envoy detect lost instances itself, because servers need up to half a minute to notice a failed
 * node. A probe only opens a TCP connection, which costs far less than a TLS handshake.
 */
export function probingInstances(count: number): ClusterJson {
  return {
    ...probing(probeIntervalMs(count), { transportSocketMatchCriteria: PLAIN }),
    transportSocketMatches: [
      { name: "probe", match: PLAIN, transportSocket: { name: "plain", typedConfig: typed(RAW_BUFFER) } },
    ],
    // This ends the connections of TCP services. Open HTTP requests still wait for their time limit.
    closeConnectionsOnHostHealthFailure: true,
  };
}

/** The interval changes only when the number of instances doubles, because each change replaces the cluster. */
export function probeIntervalMs(count: number): number {
  return 1000 * 2 ** Math.max(0, Math.ceil(Math.log2(count / PROBES_PER_SECOND_MAX)));
}

/** A gateway accepts connections even if nothing is behind it, so these probes complete a handshake with an instance. */
export function probingThroughGateways(): ClusterJson {
  return probing(1000, {});
}

function probing(intervalMs: number, transport: object): ClusterJson {
  const check = {
    tcpHealthCheck: {},
    timeout: seconds(PROBE_TIMEOUT_MS),
    interval: seconds(intervalMs),
    noTrafficInterval: seconds(intervalMs),
    unhealthyEdgeInterval: seconds(SECOND_PROBE_MS),
    unhealthyThreshold: 2,
    healthyThreshold: 1,
    ...transport,
  };
  return {
    healthChecks: [check],
    // Envoy would otherwise keep using a deregistered instance for as long as it passes the probes.
    ignoreHealthOnHostRemoval: true,
    commonLbConfig: { healthyPanicThreshold: { value: 0 }, updateMergeWindow: seconds(0) },
  };
}
