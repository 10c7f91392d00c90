import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { BlockList } from "node:net";
import type { ArtifactSettings } from "./protocol.ts";

/** Clouds hand out the credentials of a machine at these addresses. */
const metadata = networks("169.254.0.0/16", "100.100.100.200/32", "fe80::/10", "fd00:ec2::/32", "fd20:ce::254/128");
const loopback = networks("127.0.0.0/8", "0.0.0.0/8", "::/127");

function networks(...written: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address = "", bits] of written.map((network) => network.split("/")))
    list.addSubnet(address, Number(bits), address.includes(":") ? "ipv6" : "ipv4");
  return list;
}

/**
 * Resolves the host of an address, and refuses services that are meant only for the node itself. The caller must
 * connect to these results, because the next lookup could return different addresses.
 */
export async function allowedAddresses(
  { hostname }: URL,
  { allowsLoopback }: ArtifactSettings,
): Promise<LookupAddress[]> {
  const found = await lookup(hostname.replace(/^\[(.*)\]$/, "$1"), { all: true });
  for (const { address, family } of found) {
    const type = family === 6 ? "ipv6" : "ipv4";
    if (metadata.check(address, type))
      throw new Error(`artifacts cannot come from ${address}, which is a link-local or metadata address`);
    if (!allowsLoopback && loopback.check(address, type))
      throw new Error(`${address} is the node itself; the client's setting artifact.allow_loopback can allow it`);
  }
  return found;
}
