import type { ConsulGatewayProxy, ConsulIngressConfigEntry, ConsulProxy, ConsulUpstream, Service } from "#core/model";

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
  const { destinationPartition: partition, destinationType: type, destinationPeer: peer } = upstream;
  return (
    !["", "default"].includes(partition) ||
    !["", "service"].includes(type) ||
    peer + upstream.localBindSocketPath !== ""
  );
}

/**
 * Whether a Consul service has an upstream in a namespace other than the default. A service without a provider does not
 * count, because the servers may choose the native mesh for it, which supports such upstreams.
 */
function callsConsulNamespace({ provider, connect }: Service): boolean {
  const upstreams = provider === "consul" ? connect?.sidecarService?.proxy?.upstreams : null;
  return upstreams?.some(({ destinationNamespace: name }) => name !== "" && name !== "default") ?? false;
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
      "has no upstreams with a Unix socket, a prepared query, a peer or a partition. Use destination_name and local_bind_port",
  },
  {
    in: "group",
    block: "service.connect.sidecar_service.proxy.upstreams.destination_namespace",
    path: "services",
    effect: "fails",
    isWanted: callsConsulNamespace,
    explanation: "has upstreams in other namespaces only in the native mesh. Remove destination_namespace",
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
