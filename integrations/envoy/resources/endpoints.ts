import { isIP } from "node:net";
import { type ChainTarget, healthOf, type HealthRow } from "#core/mesh";
import type { ClusterLoadAssignmentJson } from "#envoy/envoy/config/endpoint/v3/endpoint";
import type { LbEndpointJson } from "#envoy/envoy/config/endpoint/v3/endpoint_components";
import type { Upstream } from "../snapshot.ts";
import { socketAddress } from "./common.ts";
import { FAILOVER_PREFIX, keepsAllRequests } from "./failover.ts";

const WEIGHT_MAX = 128;

/**
 * Returns the endpoints of a target. The assignment is sent even if it is empty, because a cluster that gets no
 * assignment never becomes active and delays all resources that depend on it.
 */
export function assignmentOf(
  name: string,
  target: ChainTarget,
  upstream: Upstream,
  ownDatacenter: string,
): ClusterLoadAssignmentJson {
  const rows = upstream.instances.get(target.ID) ?? [];
  if (throughGateways(target, ownDatacenter))
    return assignmentWith(name, gatewayEndpoints(rows, target, upstream, ownDatacenter));
  const onlyPassing = target.Subset?.OnlyPassing === true;
  return plainAssignment(name, rows, { onlyPassing, isRemote: target.Datacenter !== ownDatacenter });
}

function assignmentWith(name: string, endpoints: LbEndpointJson[]): ClusterLoadAssignmentJson {
  const policy = name.startsWith(FAILOVER_PREFIX) && { policy: keepsAllRequests };
  return { clusterName: name, endpoints: [{ lbEndpoints: endpoints }], ...policy };
}

/** Whether the target is in another datacenter and is reached through mesh gateways. */
export function throughGateways({ Datacenter: datacenter, MeshGateway: gateway }: ChainTarget, own: string): boolean {
  return datacenter !== own && (gateway?.Mode === "local" || gateway?.Mode === "remote");
}

/**
 * Returns the datacenter whose gateways are used: the proxy's own in the mode `local`, and the target's in the mode
 * `remote`.
 */
export function gatewayDatacenter({ Datacenter: datacenter, MeshGateway: gateway }: ChainTarget, own: string): string {
  return gateway?.Mode === "local" ? own : datacenter;
}

/**
 * Returns the gateways as endpoints of a target. If no instance behind them is healthy, the gateways are marked as
 * unhealthy too.
 */
function gatewayEndpoints(
  rows: readonly HealthRow[],
  target: ChainTarget,
  { gateways }: Upstream,
  ownDatacenter: string,
): LbEndpointJson[] {
  const datacenter = gatewayDatacenter(target, ownDatacenter);
  const isRemote = datacenter !== ownDatacenter;
  const isAlive = rows.some((row) => healthOf(row) !== "critical");
  return withIpAddress(gateways.get(datacenter) ?? [], isRemote).map((row) => {
    const endpoint = endpointOf(row, { onlyPassing: false, isRemote });
    return isAlive ? endpoint : { ...endpoint, healthStatus: "UNHEALTHY" };
  });
}

/** Leaves out the gateways that have a host name as their address, because Envoy would refuse the whole list. */
export function withIpAddress(gateways: readonly HealthRow[], isRemote: boolean): HealthRow[] {
  return gateways.filter((row) => isIP(placeOf(row, isRemote).address) !== 0);
}

function endpointOf(row: HealthRow, { onlyPassing, isRemote }: EndpointOptions): LbEndpointJson {
  const health = healthOf(row);
  const weights = row.Service.Weights;
  const weight = (health === "warning" ? weights?.Warning : weights?.Passing) ?? 1;
  const isOut = health === "critical" || weight === 0 || (health === "warning" && onlyPassing);
  const { address, port } = placeOf(row, isRemote);
  return {
    endpoint: { address: socketAddress(address, port) },
    healthStatus: isOut ? "UNHEALTHY" : "HEALTHY",
    loadBalancingWeight: Math.min(WEIGHT_MAX, Math.max(1, weight)),
  };
}

interface EndpointOptions {
  readonly onlyPassing: boolean;
  /** Whether the instance is in another datacenter, in which case its WAN address is used. */
  readonly isRemote: boolean;
}

/** The assignments that were built from a list of instances. All proxies of a node that get the same list share them. */
const assignments = new WeakMap<readonly HealthRow[], Map<string, ClusterLoadAssignmentJson>>();

/** Returns an assignment with the given instances from the catalogue, without a target of a discovery chain. */
export function plainAssignment(
  name: string,
  rows: readonly HealthRow[],
  options: EndpointOptions,
): ClusterLoadAssignmentJson {
  const key = `${options.onlyPassing} ${options.isRemote} ${name}`;
  const known = assignments.get(rows)?.get(key);
  if (known) return known;
  const made = assignmentWith(
    name,
    rows.map((row) => endpointOf(row, options)),
  );
  assignments.set(rows, (assignments.get(rows) ?? new Map<string, ClusterLoadAssignmentJson>()).set(key, made));
  return made;
}

function placeOf({ Service: service, Node: node }: HealthRow, isRemote: boolean): { address: string; port: number } {
  const wan = service.TaggedAddresses?.["wan"];
  if (isRemote && wan) return { address: wan.Address, port: wan.Port };
  if (isRemote && service.Address === "" && node.TaggedAddresses?.["wan"])
    return { address: node.TaggedAddresses["wan"], port: service.Port };
  return { address: service.Address === "" ? node.Address : service.Address, port: service.Port };
}
