import { type Node, PORT_MAX } from "#core/model";
import { ReservedPorts } from "./reserved-ports.ts";

export const DEFAULT_HOST_NETWORK = "default";
const DYNAMIC_MIN_DEFAULT = 20_000;
const DYNAMIC_MAX_DEFAULT = 32_000;

/**
 * Everything that is needed to give an allocation its ports. The values are copied here for speed: in the row of a
 * node, they are spread over a dozen objects, which are rarely in the processor's cache.
 */
export interface NodeAddresses {
  /** The device and the address of the node's preferred network. */
  readonly device: string;
  readonly ip: string;
  /** The addresses of the default host network. */
  readonly all: readonly string[];
  /** The address of the default host network on which dynamic ports are opened. */
  readonly dynamicAddress: string;
  readonly dynamicPortMin: number;
  readonly dynamicPortMax: number;
  readonly reserved: ReservedPorts | undefined;
  /**
   * Whether a mapped port may answer on all addresses. Nodes do not report `bind_wildcard_default_host_network`, so
   * this is assumed for every node without host networks.
   */
  readonly mapsAllAddresses: boolean;
}

export function nodeAddressesOf(node: Node): NodeAddresses {
  const networks = (node.nodeResources?.networks ?? []).filter(({ ip, mode }) => ip !== "" && mode !== "bridge");
  const named = hostNetworkAddresses(node, DEFAULT_HOST_NETWORK);
  const all = named.length > 0 ? named : networks.map(({ ip }) => ip);
  return {
    device: networks[0]?.device ?? "",
    ip: networks[0]?.ip ?? "",
    all: all.length === 0 ? [""] : all,
    dynamicAddress: all[0] ?? "",
    dynamicPortMin: Math.max(1, node.nodeResources?.minDynamicPort || DYNAMIC_MIN_DEFAULT),
    dynamicPortMax: Math.min(PORT_MAX, node.nodeResources?.maxDynamicPort || DYNAMIC_MAX_DEFAULT),
    reserved: ReservedPorts.of(node),
    mapsAllAddresses: Object.keys(node.hostNetworks ?? {}).length === 0,
  };
}

export function hostNetworkAddresses(node: Node, name: string): string[] {
  const named: string[] = [];
  for (const network of node.nodeResources?.nodeNetworks ?? [])
    for (const { alias, address } of network.addresses ?? []) if (alias === name) named.push(address);
  return named;
}
