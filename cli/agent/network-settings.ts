import type { AgentSettings } from "#core/config";
import type { ClientHostNetworkConfig } from "#core/model";
import { defaultNetwork, type NetworkConfig } from "#client/network";
import type { AgentOptions } from "./options.ts";
import { protectedPortsOf } from "./protected-ports.ts";

type ClientSettings = NonNullable<AgentSettings["client"]>;

export function networkConfig(options: AgentOptions): NetworkConfig {
  const client = options.settings.client ?? {};
  return {
    cniPath: client.cni_path ?? defaultNetwork.cniPath,
    cniConfigDirectory: client.cni_config_dir ?? defaultNetwork.cniConfigDirectory,
    allowsAddressArgs: client.cni_allow_address_args ?? defaultNetwork.allowsAddressArgs,
    bridgeName: client.bridge_network_name ?? defaultNetwork.bridgeName,
    bridgeSubnet: client.bridge_network_subnet ?? defaultNetwork.bridgeSubnet,
    bridgeSubnetIpv6: client.bridge_network_subnet_ipv6 ?? defaultNetwork.bridgeSubnetIpv6,
    hasHairpin: client.bridge_network_hairpin_mode ?? defaultNetwork.hasHairpin,
    // If host networks are configured, ports are not mapped on all addresses, because another allocation may have the
    // same port on another address.
    mapsAllAddresses: hostNetworksOf(client).length === 0 && client.bind_wildcard_default_host_network !== false,
    protectedPorts: protectedPortsOf(options),
  };
}

export function hostNetworksOf(client: ClientSettings): ClientHostNetworkConfig[] {
  return Object.entries(client.host_network ?? {}).map(([name, block]) => ({
    name,
    cidr: block.cidr ?? "",
    interface: block.interface ?? "",
    reservedPorts: block.reserved_ports ?? "",
  }));
}
