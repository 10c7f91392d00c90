import { ok, type Result } from "#core/base";
import type { NodeVault, VaultClusterConfig, VaultPorts } from "#client/vault";

/** A node without Vault does not load the module. */
export async function openVault(
  stateDirectory: string,
  { vaultClusters = [], ...ports }: VaultPorts & { readonly vaultClusters?: readonly VaultClusterConfig[] },
): Promise<Result<NodeVault | undefined>> {
  if (vaultClusters.length === 0) return ok(undefined);
  return (await import("#client/vault")).NodeVault.open(vaultClusters, stateDirectory, ports);
}
