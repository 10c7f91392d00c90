import type { AllocatedPortMapping, NetworkResource, Node, SharedNetworks, TaskGroup } from "#core/model";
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
  const addresses = hostAddresses(node);
  const own = new Set<string>();
  const keyOf = ({ hostIp, value }: HostPort): string => `${hostIp}:${value}`;
  const isFree = (port: HostPort): boolean => !isTaken(port) && !own.has(keyOf(port));
  const chosen: AllocatedPortMapping[] = [];
  for (const port of [...(network.reservedPorts ?? []), ...(network.dynamicPorts ?? [])]) {
    const isStatic = port.value > 0;
    const found = isStatic
      ? onAnyAddress(addresses, port.value, isFree)
      : pickDynamic(node, addresses, seed + chosen.length, isFree);
    if (!found)
      return {
        ok: false,
        dimension: isStatic
          ? `network: reserved port collision ${port.label}=${port.value}`
          : "network: dynamic port selection failed",
      };
    own.add(keyOf(found));
    chosen.push({
      label: port.label,
      value: found.value,
      to: port.to === -1 ? found.value : port.to,
      hostIp: found.hostIp,
      ignoreCollision: port.ignoreCollision,
    });
  }
  return { ok: true, shared: describe(node, network, chosen), ports: chosen };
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
  addresses: readonly string[],
  seed: number,
  isFree: (port: HostPort) => boolean,
): HostPort | undefined {
  const low = node.nodeResources?.minDynamicPort || DYNAMIC_MIN_DEFAULT;
  const high = node.nodeResources?.maxDynamicPort || DYNAMIC_MAX_DEFAULT;
  const range = high - low + 1;
  const hostIp = addresses[0] ?? "";
  for (let step = 0; step < range; step++) {
    const port = { hostIp, value: low + ((seed + step) % range) };
    if (isFree(port)) return port;
  }
  return undefined;
}

function describe(node: Node, network: NetworkResource, chosen: readonly AllocatedPortMapping[]): SharedNetworks {
  const values = new Map(chosen.map((port) => [port.label, port.value]));
  const filled = (ports: NetworkResource["reservedPorts"]): NetworkResource["reservedPorts"] =>
    ports === null || ports.length === 0
      ? null
      : ports.map((port) => ({ ...port, value: values.get(port.label) ?? port.value }));
  const host = hostNetworks(node)[0];
  const given: NetworkResource = {
    ...network,
    device: host?.device ?? "",
    ip: host?.ip ?? "",
    reservedPorts: filled(network.reservedPorts),
    dynamicPorts: filled(network.dynamicPorts),
  };
  return { networks: [given], ports: chosen };
}

/** Returns the networks on which host ports are reachable. The preferred one is first. */
function hostNetworks(node: Node): NetworkResource[] {
  return (node.nodeResources?.networks ?? []).filter((network) => network.ip !== "" && network.mode !== "bridge");
}

function hostAddresses(node: Node): string[] {
  const addresses = hostNetworks(node).map((network) => network.ip);
  return addresses.length === 0 ? [""] : addresses;
}
