import type { CniNetwork } from "./cni.ts";
import type { NetworkConfig } from "./config.ts";
import type { Rule } from "./firewall.ts";

/** Operators put their own rules into this chain, so it has the same name as in Nomad. */
const ADMIN_CHAIN = "NOMAD-ADMIN";

export function bridgeNetwork({ bridgeName, bridgeSubnet, bridgeSubnetIpv6, hasHairpin }: NetworkConfig): CniNetwork {
  const subnets = [bridgeSubnet, bridgeSubnetIpv6].filter((subnet) => subnet !== "");
  const ipam = {
    type: "host-local",
    ranges: subnets.map((subnet) => [{ subnet }]),
    routes: subnets.map((subnet) => ({ dst: subnet.includes(":") ? "::/0" : "0.0.0.0/0" })),
    // A reboot empties /run, and so frees all addresses.
    dataDir: "/run/cni",
  };
  return {
    cniVersion: "0.4.0",
    name: bridgeName,
    plugins: [
      { type: "loopback" },
      {
        type: "bridge",
        bridge: bridgeName,
        ipMasq: true,
        isGateway: true,
        forceAddress: true,
        hairpinMode: hasHairpin,
        ipam,
      },
      { type: "firewall", backend: "iptables", iptablesAdminChainName: ADMIN_CHAIN },
      { type: "portmap", capabilities: { portMappings: true }, snat: true },
    ],
  };
}

/** Returns the rules that all allocations on the bridge share, and that no plugin adds. */
export function bridgeRules({ bridgeName, bridgeSubnet, bridgeSubnetIpv6 }: NetworkConfig): Rule[] {
  // Packets to the bridge are accepted explicitly, because Docker makes the node drop forwarded packets by default,
  // including those for mapped ports.
  const accept = (program: Rule["program"], subnet: string): Rule => ({
    program,
    position: "--append",
    text: `${ADMIN_CHAIN} -o ${bridgeName} -d ${subnet} -j ACCEPT`,
  });
  // The plugin portmap sets route_localnet, which would let tasks reach the node's loopback services (CVE-2020-8558).
  const guard: Rule = {
    program: "iptables",
    position: "--insert",
    text: `INPUT -i ${bridgeName} -d 127.0.0.0/8 -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP`,
  };
  return [
    guard,
    accept("iptables", bridgeSubnet),
    ...(bridgeSubnetIpv6 ? [accept("ip6tables", bridgeSubnetIpv6)] : []),
  ];
}
