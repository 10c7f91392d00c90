import { datacenterSni, type HealthRow, serviceSni } from "#core/mesh";
import type { ListenerJson } from "#envoy/envoy/config/listener/v3/listener";
import type { MeshGatewaySnapshot } from "../../gateway-snapshot.ts";
import { named, type Resource, unique } from "../build.ts";
import { breakersOf } from "../clusters.ts";
import { socketAddress } from "../common.ts";
import { withIpAddress } from "../endpoints.ts";
import { exclusive, sniCluster, tcpProxy, tlsInspector } from "../filters.ts";
import { catalogueCluster } from "./common.ts";

const NAME = "mesh_gateway";
/** One cluster carries all connections to a datacenter, so Envoy's default of 1,024 is too low. */
const CONNECTIONS_MAX = 32_768;
const PORT_MAX = 65_535;

/**
 * Returns all resources of a mesh gateway. The gateway does not decrypt connections. It chooses their destination by
 * the TLS server name: the gateways of another datacenter, or the instances of a service or subset in this one.
 */
export function meshGatewayResources(snapshot: MeshGatewaySnapshot): Resource[] {
  const { trustDomain, datacenter, services, remotes } = snapshot;
  const here = services.flatMap(({ namespace, name, subset, rows }) =>
    clusterFor(serviceSni(trustDomain, datacenter, name, subset, namespace), usable(rows), false),
  );
  const elsewhere = [...remotes].flatMap(([remote, rows]) =>
    clusterFor(datacenterSni(trustDomain, remote), withIpAddress(rows, true), true),
  );
  return unique([...here, ...elsewhere, named("listener", listenerOf(snapshot))]);
}

/**
 * Leaves out the instances with an address or port that a job has made up. Envoy would refuse them, and with them the
 * endpoints of all other services in the same update.
 */
function usable(rows: readonly HealthRow[]): readonly HealthRow[] {
  const kept = withIpAddress(rows, false).filter(({ Service: service }) => service.Port <= PORT_MAX);
  // Assignments are cached by their lists.
  return kept.length === rows.length ? rows : kept;
}

/** Envoy converts the server name of a connection to lower case before it looks for the cluster. */
function clusterFor(serverName: string, rows: readonly HealthRow[], isRemote: boolean): Resource[] {
  const circuitBreakers = breakersOf({ maxConnections: CONNECTIONS_MAX });
  return catalogueCluster(serverName.toLowerCase(), rows, { isRemote, circuitBreakers });
}

function listenerOf({ address, port, trustDomain, remotes }: MeshGatewaySnapshot): ListenerJson {
  return {
    name: `${NAME}:${address}:${port}`,
    address: socketAddress(address, port),
    statPrefix: NAME,
    trafficDirection: "INBOUND",
    ...exclusive,
    listenerFilters: [tlsInspector],
    filterChains: [...remotes.keys()].map((remote) => {
      const name = datacenterSni(trustDomain, remote).toLowerCase();
      return {
        filterChainMatch: { serverNames: [`*.${name}`] },
        filters: [tcpProxy(`${NAME}_remote.${remote}`, name)],
      };
    }),
    defaultFilterChain: { filters: [sniCluster, tcpProxy(`${NAME}_local`, "")] },
  };
}
