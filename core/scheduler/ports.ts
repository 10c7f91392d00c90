import {
  type AllocatedPortMapping,
  type NetworkResource,
  type Node,
  type Port,
  type SharedNetworks,
  type TaskGroup,
} from "#core/model";
import {
  DEFAULT_HOST_NETWORK,
  hostNetworkAddresses,
  type HostPort,
  type NodeAddresses,
  PortSet,
  type PortUse,
  portUseOf,
  type UsageChanges,
} from "#core/store";
import { hostNetworkOn } from "./networks.ts";

/** The ports that an allocation gets, or the dimension that ran out. */
export type PortAssignment =
  | { readonly ok: true; readonly shared: SharedNetworks; readonly ports: readonly HostPort[] }
  | { readonly ok: false; readonly dimension: string };

const noPorts: PortAssignment = { ok: true, shared: { networks: null, ports: null }, ports: [] };

/** The search for the ports of one allocation. */
interface Search {
  readonly changes: UsageChanges;
  readonly slot: number;
  readonly node: Node;
  readonly addresses: NodeAddresses;
  /** The ports assigned to the allocation so far. The set is undefined unless it needs several ports. */
  readonly own: PortSet | undefined;
  /** The search on each address continues at this position, so that it passes the taken ports only once. */
  readonly reached: Map<string, number> | undefined;
}

/**
 * Chooses ports that are free on a registered node after `changes`. Static ports are taken as requested. The search for
 * dynamic ports begins at a position that depends on the seed.
 */
export function assignPorts(changes: UsageChanges, slot: number, group: TaskGroup, seed: number): PortAssignment {
  const network = group.networks?.[0];
  if (!network) return noPorts;
  const wanted = portsOf(network);
  const addresses = changes.nodes.addressesAt(slot);
  const own = wanted.length > 1 ? new PortSet() : undefined;
  const reached = own && new Map<string, number>();
  const search = { changes, slot, node: changes.nodes.at(slot) as Node, addresses, own, reached };
  // V8 reserves 17 items for an array that grows by `push`, which would waste memory as long as the plan exists.
  // oxlint-disable-next-line no-new-array -- `Array.from` is much slower, and this runs for each placement
  const ports = new Array<HostPort>(wanted.length);
  for (let at = 0; at < wanted.length; at++) {
    const port = wanted[at] as Port;
    const use = portUseOf(group, at);
    const found = port.value > 0 ? findStatic(search, port, use) : findDynamic(search, port, use, seed + at);
    if (!found) return { ok: false, dimension: exhaustedBy(port) };
    own?.account(found, 1);
    ports[at] = found;
  }
  const mappings = wanted.map((port, at) => mappingOf(port, ports[at] as HostPort));
  return { ok: true, shared: describe(addresses, network, mappings), ports };
}

function exhaustedBy({ label, value }: Port): string {
  return value > 0 ? `network: reserved port collision ${label}=${value}` : "network: dynamic port selection failed";
}

function portsOf({ reservedPorts, dynamicPorts }: NetworkResource): readonly Port[] {
  return reservedPorts && dynamicPorts ? [...reservedPorts, ...dynamicPorts] : (reservedPorts ?? dynamicPorts ?? []);
}

function isFree({ changes, slot, own, addresses }: Search, port: HostPort): boolean {
  return !changes.isPortTaken(slot, port) && !own?.countBlocking(port, addresses.mapsAllAddresses);
}

function mappingOf({ label, to, ignoreCollision }: Port, { hostIp, value }: HostPort): AllocatedPortMapping {
  return { label, value, to: to === -1 ? value : to, hostIp, ignoreCollision };
}

/**
 * Finds an address on which a static port is free. The port may be used once on each address of the family that the node
 * prefers. Otherwise, a second instance would get the IPv6 address of an ordinary machine, where no client looks for it.
 */
function findStatic(search: Search, port: Port, use: PortUse | undefined): HostPort | undefined {
  const name = hostNetworkOn(search.node, port.hostNetwork);
  const all = name === DEFAULT_HOST_NETWORK ? search.addresses.all : hostNetworkAddresses(search.node, name);
  // A port that is mapped into the group's own network may answer on all addresses of the node. It could not be mapped
  // again on a second address, so only the first address is tried.
  const usable =
    use === "mapped" ? all.slice(0, 1) : all.filter((each) => each.includes(":") === all[0]?.includes(":"));
  return usable.map((hostIp) => ({ hostIp, value: port.value, use })).find((each) => isFree(search, each));
}

function findDynamic(search: Search, port: Port, use: PortUse | undefined, seed: number): HostPort | undefined {
  const { dynamicAddress, dynamicPortMin, dynamicPortMax } = search.addresses;
  const name = hostNetworkOn(search.node, port.hostNetwork);
  const hostIp = name === DEFAULT_HOST_NETWORK ? dynamicAddress : (hostNetworkAddresses(search.node, name)[0] ?? "");
  const range = dynamicPortMax - dynamicPortMin + 1;
  const start = Math.max(seed, search.reached?.get(hostIp) ?? seed);
  for (let step = 0; step < range; step++) {
    const candidate = { hostIp, value: dynamicPortMin + ((start + step) % range), use };
    if (!isFree(search, candidate)) continue;
    search.reached?.set(hostIp, start + step);
    return candidate;
  }
  return undefined;
}

/**
 * Builds the network that an allocation gets. The fields are copied by name, because spreading these objects would take
 * a fifth of the time of a placement.
 */
function describe(
  { device, ip }: NodeAddresses,
  network: NetworkResource,
  ports: readonly AllocatedPortMapping[],
): SharedNetworks {
  const { mode, cidr, hostname, mBits, dns, cni } = network;
  const reservedPorts = filled(network.reservedPorts, ports, 0);
  const dynamicPorts = filled(network.dynamicPorts, ports, reservedPorts?.length ?? 0);
  return { networks: [{ mode, device, cidr, ip, hostname, mBits, dns, reservedPorts, dynamicPorts, cni }], ports };
}

/** Returns copies of `ports` with the chosen port numbers, which begin at `offset` in `chosen`. */
function filled(ports: readonly Port[] | null, chosen: readonly HostPort[], offset: number): Port[] | null {
  if (ports === null || ports.length === 0) return null;
  return ports.map(({ label, to, hostNetwork, ignoreCollision }, at) => {
    const { value } = chosen[offset + at] as HostPort;
    return { label, value, to, hostNetwork, ignoreCollision };
  });
}
