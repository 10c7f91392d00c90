import { err, ok, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { VaultIdentities } from "#core/keyring";
import type { VaultClusterConfig } from "#client/vault";

const REREAD_MS = 300_000;

/**
 * Creates a client for each enabled `vault` block. The agent's environment is ignored, so that an operator's token is
 * never used on behalf of a task.
 */
export async function vaultClusters({ vault = {}, client }: AgentSettings): Promise<Result<VaultClusterConfig[]>> {
  const clusters: VaultClusterConfig[] = [];
  for (const [name, block] of Object.entries(vault).filter(([, { enabled }]) => enabled)) {
    const { vaultAddressFrom, VaultClient } = await import("#integrations/vault");
    const settings = {
      ...block,
      address: block.address || "https://vault.service.consul:8200",
      tls_ca_cert: block.ca_file ?? "",
      tls_client_cert: block.cert_file ?? "",
      tls_client_key: block.key_file ?? "",
    };
    const address = vaultAddressFrom(settings, {});
    if (!address.ok)
      return err("invalid", `vault "${name}": ${address.failure.message}`, { hint: address.failure.hint });
    clusters.push({
      name,
      address: address.value.url,
      namespace: address.value.namespace,
      authPath: block.jwt_auth_backend_path?.replace(/^\/|\/$/g, "") || "jwt-nomad",
      defaultRole: block.create_from_role ?? "",
      rereadMs: client?.template?.vault_default_lease_duration || REREAD_MS,
      hasClientCertificate: Boolean(block.cert_file),
      api: new VaultClient(address.value),
    });
  }
  return ok(clusters);
}

export function vaultIdentities(blocks: AgentSettings["vault"] = {}): VaultIdentities {
  return new Map(
    Object.entries(blocks).map(([name, { default_identity: identity = {} }]) => [
      name,
      { audience: identity.aud, ttlMs: identity.ttl, extraClaims: identity.extra_claims },
    ]),
  );
}
