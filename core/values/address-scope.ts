import { type Cidr, cidrContains, type IpAddress, parseCidr, parseIp } from "./cidr.ts";

/** The addresses of cloud metadata services, which hand out a machine's credentials. */
const METADATA = ["169.254.0.0/16", "100.100.100.200/32", "fe80::/10", "fd00:ec2::/32", "fd20:ce::254/128"];
const LOOPBACK = ["127.0.0.0/8", "0.0.0.0/8", "::/127"];

/**
 * Classifies an IP address. Metadata and loopback addresses belong to services that are meant only for this machine. To
 * be safe, a malformed address counts as metadata.
 */
export function addressScope(address: string): "metadata" | "loopback" | "remote" {
  const ip = parseIp(address);
  if (!ip || isWithin(METADATA, ip)) return "metadata";
  return isWithin(LOOPBACK, ip) ? "loopback" : "remote";
}

function isWithin(networks: readonly string[], ip: IpAddress): boolean {
  const unmapped: IpAddress = ip.value >> 32n === 0xffffn ? { bits: 32, value: ip.value & 0xffffffffn } : ip;
  return networks.some((network) => cidrContains(parseCidr(network) as Cidr, unmapped));
}
