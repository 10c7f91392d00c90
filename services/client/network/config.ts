import { err, ok, type Result } from "#core/base";
import { formatCidr, parseCidr } from "#core/values";
import type { ProtectedPort } from "#client/driver/contract";

/** The settings of the client block that concern the networks of groups. */
export interface NetworkConfig {
  /** The folders that contain CNI plugins, separated by colons. */
  readonly cniPath: string;
  readonly cniConfigDirectory: string;
  /** Whether jobs may choose their IP and MAC addresses. */
  readonly allowsAddressArgs: boolean;
  readonly bridgeName: string;
  readonly bridgeSubnet: string;
  /** This subnet is empty if the bridge has no IPv6. */
  readonly bridgeSubnetIpv6: string;
  readonly hasHairpin: boolean;
  /** Whether a mapped port answers on every address of the node. */
  readonly mapsAllAddresses: boolean;
  readonly protectedPorts: readonly ProtectedPort[];
}

export const defaultNetwork: NetworkConfig = {
  // The first folder is that of the official releases. Debian uses the second one, and Fedora the third.
  cniPath: "/opt/cni/bin:/usr/lib/cni:/usr/libexec/cni",
  cniConfigDirectory: "/opt/cni/config",
  allowsAddressArgs: false,
  bridgeName: "nomad",
  bridgeSubnet: "172.26.64.0/20",
  bridgeSubnetIpv6: "",
  hasHairpin: false,
  mapsAllAddresses: true,
  protectedPorts: [],
};

/** Checks the settings, and normalizes the subnets to the form that the plugins accept. */
export function checkedConfig(config: NetworkConfig): Result<NetworkConfig> {
  if (!/^[A-Za-z0-9][\w.-]{0,14}$/.test(config.bridgeName))
    return err("invalid", `client.bridge_network_name "${config.bridgeName}" cannot be the name of an interface`, {
      hint: "use at most 15 letters, digits and dashes",
    });
  const ipv4 = subnet("bridge_network_subnet", config.bridgeSubnet, 32);
  if (!ipv4.ok) return ipv4;
  const ipv6 =
    config.bridgeSubnetIpv6 === "" ? ok("") : subnet("bridge_network_subnet_ipv6", config.bridgeSubnetIpv6, 128);
  return ipv6.ok ? ok({ ...config, bridgeSubnet: ipv4.value, bridgeSubnetIpv6: ipv6.value }) : ipv6;
}

function subnet(key: string, text: string, bits: 32 | 128): Result<string> {
  const cidr = parseCidr(text);
  if (cidr?.base.bits === bits && cidr.prefixLength <= bits - 2) return ok(formatCidr(cidr));
  const [family, example] = bits === 32 ? ["IPv4", defaultNetwork.bridgeSubnet] : ["IPv6", "fd00:a110:c8::/64"];
  return err("invalid", `client.${key} "${text}" is not an ${family} network with at least four addresses`, {
    hint: `write it like "${example}"`,
  });
}
