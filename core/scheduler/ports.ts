import type { AllocatedPortMapping, NetworkResource, Node, Port, SharedNetworks, TaskGroup } from "#core/model";
import type { HostPort } from "#core/store";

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
  const hosts = hostNetworks(node);
  const chosen: AllocatedPortMapping[] = [];
  const wanted = portsOf(network);
  // A single port cannot collide with others of the same allocation.
  const own = wanted.length > 1 ? new Set<string>() : undefined;
  const isFree = (port: HostPort): boolean => !isTaken(port) && !own?.has(keyOf(port));
  for (const port of wanted) {
    const isStatic = port.value > 0;
    const found = isStatic
      ? onAnyAddress(addressesOf(hosts), port.value, isFree)
      : pickDynamic(node, hosts[0]?.ip ?? "", seed + chosen.length, isFree);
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
  // An array that has grown has room for 17 items, and the plan keeps this one.
  const ports = chosen.slice();
  return { ok: true, shared: describe(hosts[0], network, ports), ports };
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
  node: Node,
  hostIp: string,
  seed: number,
  isFree: (port: HostPort) => boolean,
): HostPort | undefined {
  const low = node.nodeResources?.minDynamicPort || DYNAMIC_MIN_DEFAULT;
  const high = node.nodeResources?.maxDynamicPort || DYNAMIC_MAX_DEFAULT;
  const range = high - low + 1;
  for (let step = 0; step < range; step++) {
    const port = { hostIp, value: low + ((seed + step) % range) };
    if (isFree(port)) return port;
  }
  return undefined;
}

/** The fields are copied by name, because spreading these objects would take a fifth of the time of a placement. */
function describe(
  host: NetworkResource | undefined,
  network: NetworkResource,
  ports: readonly AllocatedPortMapping[],
): SharedNetworks {
  const { mode, cidr, hostname, mBits, dns, cni } = network;
  const device = host?.device ?? "";
  const ip = host?.ip ?? "";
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

/** Returns the networks on which host ports are reachable. The preferred one is first. */
function hostNetworks(node: Node): NetworkResource[] {
  return (node.nodeResources?.networks ?? []).filter((network) => network.ip !== "" && network.mode !== "bridge");
}

function addressesOf(hosts: readonly NetworkResource[]): string[] {
  return hosts.length === 0 ? [""] : hosts.map(({ ip }) => ip);
}
