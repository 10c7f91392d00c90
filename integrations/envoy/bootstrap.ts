import type { BootstrapJson } from "#envoy/envoy/config/bootstrap/v3/bootstrap";
import { overAds, typed } from "./resources/common.ts";
import { connectionManager, exclusive, router } from "./resources/filters.ts";

const ADS_CLUSTER = "local_agent";
const ADMIN = "local_admin";
const TCP_PROXY = "envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy";
const HTTP_OPTIONS = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";

/**
 * The backoff between Envoy's attempts to reach its control plane. By default it grows to 30 s, so after a restart of
 * the control plane, an adopted Envoy could take that long to reconnect. Frequent attempts cost little, because the
 * socket is on the same machine.
 */
const adsBackOff = { baseInterval: "0.2s", maxInterval: "2s" };

/** The identity of an Envoy, and the sockets for its configuration and its admin interface. */
export interface BootstrapOptions {
  readonly nodeId: string;
  readonly cluster: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The Unix socket of the control plane. */
  readonly adsSocket: string;
  readonly admin:
    | { readonly socket: string; readonly mode?: number }
    | { readonly address: string; readonly port: number };
  /** An additional address for the admin interface, for people and monitoring systems. */
  readonly adminBind?: { readonly address: string; readonly port: number } | undefined;
  /** An address that serves the statistics at `/metrics`, and exposes nothing else of the admin interface. */
  readonly metricsBind?: BootstrapOptions["adminBind"];
}

/**
 * Builds the file with which an Envoy starts. Envoy gets the rest of its configuration over ADS, its discovery
 * protocol.
 */
export function bootstrapOf(options: BootstrapOptions): BootstrapJson {
  const { nodeId, cluster, metadata, adsSocket, admin, adminBind, metricsBind } = options;
  const listeners = [
    ...(adminBind ? [adminListener(adminBind)] : []),
    ...(metricsBind ? [metricsListener(metricsBind)] : []),
  ];
  return {
    node: { id: nodeId, cluster, metadata },
    admin: {
      address:
        "socket" in admin
          ? { pipe: { path: admin.socket, mode: admin.mode ?? 0o600 } }
          : { socketAddress: { address: admin.address, portValue: admin.port } },
    },
    dynamicResources: {
      adsConfig: {
        apiType: "DELTA_GRPC",
        transportApiVersion: "V3",
        grpcServices: [{ envoyGrpc: { clusterName: ADS_CLUSTER, retryPolicy: { retryBackOff: adsBackOff } } }],
        // Envoy's `Node` message lists over 500 extensions, so have Envoy send it only once for each stream.
        setNodeOnFirstMessageOnly: true,
      },
      cdsConfig: overAds,
      ldsConfig: overAds,
    },
    staticResources: {
      clusters: [adsCluster(adsSocket), ...adminClusters(options)],
      ...(listeners.length > 0 && { listeners }),
    },
    statsConfig: { statsTags: [...statsTags] },
    layeredRuntime: {
      layers: [{ name: "static_layer", staticLayer: { "re2.max_program_size.error_level": 1_048_576 } }],
    },
  };
}

type StaticResources = NonNullable<BootstrapJson["staticResources"]>;
type StaticCluster = NonNullable<StaticResources["clusters"]>[number];
type StaticListener = NonNullable<StaticResources["listeners"]>[number];

/** A listener that passes its connections on to the admin socket. */
function adminListener({ address, port }: NonNullable<BootstrapOptions["adminBind"]>): StaticListener {
  const typedConfig = typed(TCP_PROXY, { statPrefix: ADMIN, cluster: ADMIN });
  return {
    name: ADMIN,
    address: { socketAddress: { address, portValue: port } },
    statPrefix: ADMIN,
    filterChains: [{ filters: [{ name: "envoy.filters.network.tcp_proxy", typedConfig }] }],
  };
}

function metricsListener({ address, port }: NonNullable<BootstrapOptions["adminBind"]>): StaticListener {
  const name = "metrics";
  const route = { match: { path: "/metrics" }, route: { cluster: ADMIN, prefixRewrite: "/stats/prometheus" } };
  const routeConfig = { virtualHosts: [{ name, domains: ["*"], routes: [route] }] };
  return {
    name,
    address: { socketAddress: { address, portValue: port } },
    ...exclusive,
    filterChains: [{ filters: [connectionManager({ statPrefix: name, routeConfig, httpFilters: [router()] })] }],
  };
}

function adminClusters({ adminBind, metricsBind, admin }: BootstrapOptions): StaticCluster[] {
  if (!(adminBind ?? metricsBind) || !("socket" in admin)) return [];
  return [
    {
      name: ADMIN,
      type: "STATIC",
      connectTimeout: "1s",
      loadAssignment: {
        clusterName: ADMIN,
        endpoints: [{ lbEndpoints: [{ endpoint: { address: { pipe: { path: admin.socket } } } }] }],
      },
    },
  ];
}

function adsCluster(socket: string): StaticCluster {
  return {
    name: ADS_CLUSTER,
    type: "STATIC",
    connectTimeout: "1s",
    typedExtensionProtocolOptions: {
      [HTTP_OPTIONS]: typed(HTTP_OPTIONS, {
        explicitHttpConfig: { http2ProtocolOptions: { connectionKeepalive: { interval: "30s", timeout: "5s" } } },
      }),
    },
    loadAssignment: {
      clusterName: ADS_CLUSTER,
      endpoints: [{ lbEndpoints: [{ endpoint: { address: { pipe: { path: socket } } } }] }],
    },
  };
}

/** Matches the trust domain of Consul's mesh and that of the native mesh. */
const TRUST_DOMAIN = "[^.]+\\.(?:consul|drover)";

/**
 * Tags for Envoy's statistics. Existing dashboards for Consul's service mesh use these names for the parts of a
 * cluster's name.
 */
const statsTags = [
  tag(
    "consul.destination.service_subset",
    `^cluster\\.((?:([^.]+)\\.)[^.]+\\.[^.]+\\.[^.]+\\.internal\\.${TRUST_DOMAIN}\\.)`,
  ),
  tag(
    "consul.destination.service",
    `^cluster\\.(?:[^.]+\\.)?(([^.]+)\\.[^.]+\\.[^.]+\\.internal\\.${TRUST_DOMAIN}\\.)`,
  ),
  tag(
    "consul.destination.datacenter",
    `^cluster\\.(?:[^.]+\\.)?[^.]+\\.[^.]+\\.(([^.]+)\\.internal\\.${TRUST_DOMAIN}\\.)`,
  ),
];

function tag(tagName: string, regex: string): { tagName: string; regex: string } {
  return { tagName, regex };
}
