import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ok, type Result } from "#core/base";
import type { NodeVault, VaultClusterConfig, VaultPorts } from "#client/vault";

/** Opens the node's Vault clusters. A node that has none loads the Vault module only to discard the secrets of an earlier agent. */
export async function openVault(
  stateDirectory: string,
  { vaultClusters = [], ...ports }: VaultPorts & { readonly vaultClusters?: readonly VaultClusterConfig[] },
): Promise<Result<NodeVault | undefined>> {
  const folder = join(stateDirectory, "vault");
  if (vaultClusters.length === 0 && !existsSync(folder)) return ok(undefined);
  const opened = (await import("#client/vault")).NodeVault.open(vaultClusters, stateDirectory, ports);
  if (vaultClusters.length > 0 || !opened.ok) return opened;
  // No cluster is configured, so the stored secrets are discarded. `NodeVault.open` has logged a warning for each
  // secret that is left to expire.
  await opened.value.close(false);
  rmSync(folder, { recursive: true, force: true });
  return ok(undefined);
}
