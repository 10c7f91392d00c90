import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { addressScope } from "#core/values";
import type { ArtifactSettings } from "./protocol.ts";

/**
 * Resolves the host of a URL. Throws for metadata addresses, and for loopback addresses unless the settings allow them.
 * The caller must connect to the returned addresses, because another lookup could return different ones.
 */
export async function allowedAddresses(
  { hostname }: URL,
  { allowsLoopback }: ArtifactSettings,
): Promise<LookupAddress[]> {
  const found = await lookup(hostname.replace(/^\[(.*)\]$/, "$1"), { all: true });
  for (const { address } of found) {
    const scope = addressScope(address);
    if (scope === "metadata")
      throw new Error(`artifacts cannot come from ${address}, which is a link-local or metadata address`);
    if (!allowsLoopback && scope === "loopback")
      throw new Error(`${address} is the node itself; the client's setting artifact.allow_loopback can allow it`);
  }
  return found;
}
