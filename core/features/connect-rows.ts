import type { ConsulGatewayProxy, ConsulIngressConfigEntry, ConsulProxy, ConsulUpstream } from "#core/model";

const PROXY = "services.connect.sidecarService.proxy";
const DEFAULT_CONNECT_NS = 5e9;
const usedSettings = new Set([
  "protocol",
  "bind_address",
  "local_connect_timeout_ms",
  "local_request_timeout_ms",
  "max_inbound_connections",
  "envoy_prometheus_bind_addr",
]);

function isBeyondPorts(upstream: ConsulUpstream): boolean {
  const { destinationNamespace: namespace, destinationPartition: partition, destinationType: type } = upstream;
  const isElsewhere = [namespace, partition].some((name) => name !== "" && name !== "default");
  return (
    isElsewhere || !["", "service"].includes(type) || upstream.destinationPeer + upstream.localBindSocketPath !== ""
  );
}

function isBeyondRouting({ tls, listeners }: ConsulIngressConfigEntry): boolean {
  const services = (listeners ?? []).flatMap((listener) => listener.services ?? []);
  const settings = services.flatMap(({ name: _name, hosts: _hosts, ...others }) => Object.values(others));
  return Boolean(tls?.enabled || tls?.sds) || settings.some(Boolean);
}

/** The parts of `connect` blocks that this version lacks. */
export const connectRows = [
  {
    in: "group",
    block: "service.connect.sidecar_service.proxy.upstreams",
    path: `${PROXY}.upstreams`,
    effect: "fails",
    isWanted: isBeyondPorts,
    explanation:
      "has no upstreams with a Unix socket, a prepared query, a peer, a partition or a namespace. Use destination_name and local_bind_port",
  },
  {
    in: "group",
    block: "service.connect.gateway.ingress",
    path: "services.connect.gateway.ingress",
    effect: "fails",
    isWanted: isBeyondRouting,
    explanation:
      "supports only name and hosts in the services of an ingress gateway. Remove its tls blocks, headers and limits",
  },
  {
    in: "group",
    block: "service.connect.sidecar_service.proxy.config",
    path: PROXY,
    effect: "ignored",
    isWanted: ({ config }: ConsulProxy) => Object.keys(config ?? {}).some((name) => !usedSettings.has(name)),
    explanation: `uses only these settings of a proxy: ${[...usedSettings].join(", ")}`,
  },
  {
    in: "group",
    block: "service.connect.gateway.proxy",
    path: "services.connect.gateway.proxy",
    effect: "ignored",
    isWanted: ({
      config,
      connectTimeoutNs,
      envoyDnsDiscoveryType,
      envoyGatewayBindTaggedAddresses,
    }: ConsulGatewayProxy) =>
      Object.keys(config ?? {}).length > 0 ||
      (connectTimeoutNs || DEFAULT_CONNECT_NS) !== DEFAULT_CONNECT_NS ||
      envoyDnsDiscoveryType === "LOGICAL_DNS" ||
      envoyGatewayBindTaggedAddresses,
    explanation: "uses only the first of envoy_gateway_bind_addresses from the proxy block of a gateway",
  },
] as const;
