import { ok, type Result } from "#core/base";
import type { NodeVault, VaultClusterConfig, VaultPorts } from "#client/vault";

/** Opens the node's Vault clusters. A node that has none does not load the Vault module. */
export async function openVault(
  stateDirectory: string,
  { vaultClusters = [], ...ports }: VaultPorts & { readonly vaultClusters?: readonly VaultClusterConfig[] },
): Promise<Result<NodeVault | undefined>> {
  if (vaultClusters.length === 0) return ok(undefined);
  return (await import("#client/vault")).NodeVault.open(vaultClusters, stateDirectory, ports);
}
