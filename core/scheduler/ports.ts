import {
  type AllocatedPortMapping,
  isOwnNetwork,
  type NetworkResource,
  type Node,
  type Port,
  type SharedNetworks,
  type TaskGroup,
} from "#core/model";
import type { HostPort } from "#core/store";
import { DEFAULT_HOST_NETWORK, hostNetworkOn } from "./networks.ts";

const DYNAMIC_MIN_DEFAULT = 20_000;
const DYNAMIC_MAX_DEFAULT = 32_000;

/** The ports that an allocation gets, or the dimension that ran out. */
export type PortAssignment =
  | { readonly ok: true; readonly shared: SharedNetworks; readonly ports: readonly HostPort[] }
  | { readonly ok: false; readonly dimension: string };

const noPorts: PortAssignment = { ok: true, shared: { networks: null, ports: null }, ports: [] };

/**
 * Assigns ports on a node. Static ports are taken as requested. The search for dynamic ports begins at a position that
 * depends on the seed.
 */
export function assignPorts(
  node: Node,
  group: TaskGroup,
  isTaken: (port: HostPort) => boolean,
  seed: number,
): PortAssignment {
  const network = group.networks?.[0];
  if (!network) return noPorts;
  const host = hostOf(node);
  const chosen: AllocatedPortMapping[] = [];
  const wanted = portsOf(network);
  // A single port cannot collide with others of the same allocation.
  const own = wanted.length > 1 ? new Set<string>() : undefined;
  const isFree = (port: HostPort): boolean => !isTaken(port) && !own?.has(keyOf(port));
  for (const port of wanted) {
    const name = hostNetworkOn(node, port.hostNetwork);
    const all = name === DEFAULT_HOST_NETWORK ? host.addresses : namedAddresses(node, name);
    // A mapped port may answer on all addresses of the node, so a second address does not make room for another one.
    const addresses = all.length > 1 && isOwnNetwork(network) ? all.slice(0, 1) : all;
    const isStatic = port.value > 0;
    const found = isStatic
      ? onAnyAddress(addresses, port.value, isFree)
      : pickDynamic(host, addresses[0] ?? "", seed + chosen.length, isFree);
    if (!found)
      return {
        ok: false,
        dimension: isStatic
          ? `network: reserved port collision ${port.label}=${port.value}`
          : "network: dynamic port selection failed",
      };
    own?.add(keyOf(found));
    chosen.push({
      label: port.label,
      value: found.value,
      to: port.to === -1 ? found.value : port.to,
      hostIp: found.hostIp,
      ignoreCollision: port.ignoreCollision,
    });
  }
  // V8 reserves 17 items for an array that grows by `push`, which would waste memory as long as the plan exists.
  const ports = chosen.slice();
  return { ok: true, shared: describe(host, network, ports), ports };
}

function portsOf({ reservedPorts, dynamicPorts }: NetworkResource): readonly Port[] {
  return reservedPorts && dynamicPorts ? [...reservedPorts, ...dynamicPorts] : (reservedPorts ?? dynamicPorts ?? []);
}

function keyOf({ hostIp, value }: HostPort): string {
  return `${hostIp}:${value}`;
}

/** Finds an address on which a static port is free. The same port may be used once on each address of the node. */
function onAnyAddress(
  addresses: readonly string[],
  value: number,
  isFree: (port: HostPort) => boolean,
): HostPort | undefined {
  const hostIp = addresses.find((address) => isFree({ hostIp: address, value }));
  return hostIp === undefined ? undefined : { hostIp, value };
}

function pickDynamic(
  { low, high }: Host,
  hostIp: string,
  seed: number,
  isFree: (port: HostPort) => boolean,
): HostPort | undefined {
  const range = high - low + 1;
  for (let step = 0; step < range; step++) {
    const port = { hostIp, value: low + ((seed + step) % range) };
    if (isFree(port)) return port;
  }
  return undefined;
}

/** The fields are copied by name, because spreading these objects would take a fifth of the time of a placement. */
function describe(
  { device, ip }: Host,
  network: NetworkResource,
  ports: readonly AllocatedPortMapping[],
): SharedNetworks {
  const { mode, cidr, hostname, mBits, dns, cni } = network;
  const reservedPorts = filled(network.reservedPorts, ports, 0);
  const dynamicPorts = filled(network.dynamicPorts, ports, reservedPorts?.length ?? 0);
  return { networks: [{ mode, device, cidr, ip, hostname, mBits, dns, reservedPorts, dynamicPorts, cni }], ports };
}

/** Gives ports the values that were chosen for them, which begin at `offset`. */
function filled(ports: readonly Port[] | null, chosen: readonly HostPort[], offset: number): Port[] | null {
  if (ports === null || ports.length === 0) return null;
  return ports.map(({ label, to, hostNetwork, ignoreCollision }, at) => {
    const { value } = chosen[offset + at] as HostPort;
    return { label, value, to, hostNetwork, ignoreCollision };
  });
}

/** The preferred network of a node, the addresses on which its ports are reachable, and its range of dynamic ports. */
interface Host {
  readonly device: string;
  readonly ip: string;
  readonly addresses: readonly string[];
  readonly low: number;
  readonly high: number;
}

/** These values lie deep in the row of a node, which is rarely in the processor's cache. A row never changes. */
const hosts = new WeakMap<Node, Host>();

function hostOf(node: Node): Host {
  const known = hosts.get(node);
  if (known) return known;
  const networks = (node.nodeResources?.networks ?? []).filter(({ ip, mode }) => ip !== "" && mode !== "bridge");
  const named = namedAddresses(node, DEFAULT_HOST_NETWORK);
  const addresses = named.length > 0 ? named : networks.map(({ ip }) => ip);
  const host = {
    device: networks[0]?.device ?? "",
    ip: networks[0]?.ip ?? "",
    addresses: addresses.length === 0 ? [""] : addresses,
    low: node.nodeResources?.minDynamicPort || DYNAMIC_MIN_DEFAULT,
    high: node.nodeResources?.maxDynamicPort || DYNAMIC_MAX_DEFAULT,
  };
  hosts.set(node, host);
  return host;
}

function namedAddresses(node: Node, name: string): string[] {
  const named: string[] = [];
  for (const network of node.nodeResources?.nodeNetworks ?? [])
    for (const { alias, address } of network.addresses ?? []) if (alias === name) named.push(address);
  return named;
}
