import { err, ok, type Result } from "#core/base";
import {
  type ClientHostNetworkConfig,
  HOST_NETWORK_ATTRIBUTE,
  NETWORK_AVAILABLE,
  NodeNetworkAddress,
  NodeNetworkResource,
} from "#core/model";
import { empty } from "#core/schema";
import { type Cidr, cidrContains, parseCidr, parseIp } from "#core/values";
import type { FingerprintConfig } from "./config.ts";
import { type HostNetwork, measureInterfaces } from "./network.ts";

export interface NamedNetworks {
  readonly attributes: Readonly<Record<string, string>>;
  readonly networks: readonly NodeNetworkResource[];
}

/** Finds the addresses that belong to the `host_network` blocks of the configuration. */
export function namedNetworks(config: FingerprintConfig): Result<NamedNetworks> {
  const attributes: Record<string, string> = {};
  const networks: NodeNetworkResource[] = [];
  for (const named of config.hostNetworks) {
    const cidr = parseCidr(named.cidr);
    if (cidr === undefined && (named.cidr !== "" || named.interface === ""))
      return err("invalid", `client.host_network "${named.name}" needs an interface, or a cidr such as "10.0.0.0/8"`);
    const found = measureInterfaces(config).flatMap((device) => partOf(device, named, cidr) ?? []);
    networks.push(...found);
    attributes[HOST_NETWORK_ATTRIBUTE + named.name] =
      found.length > 0 ? NETWORK_AVAILABLE : "no address of the node matches its cidr and interface";
  }
  return ok({ attributes, networks });
}

function partOf(network: HostNetwork, named: ClientHostNetworkConfig, cidr?: Cidr): NodeNetworkResource | undefined {
  if (named.interface !== "" && named.interface !== network.device) return undefined;
  const addresses = network.addresses.filter(({ address }) => {
    const ip = parseIp(address);
    return cidr === undefined || (ip !== undefined && cidrContains(cidr, ip));
  });
  return addresses.length === 0 ? undefined : nodeNetwork({ ...network, addresses }, named.name, named.reservedPorts);
}

export function nodeNetwork(network: HostNetwork, alias = "default", reservedPorts = ""): NodeNetworkResource {
  return empty(NodeNetworkResource, {
    mode: "host",
    device: network.device,
    macAddress: network.mac,
    speed: network.mbits,
    addresses: network.addresses.map((address) => empty(NodeNetworkAddress, { ...address, alias, reservedPorts })),
  });
}
