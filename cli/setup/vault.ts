import { type Failure, ok, type Result } from "#core/base";
import { vaultAddressFrom, VaultClient } from "#integrations/vault";
import { type KeySource, type Resource, sameNames, type Setup } from "./resource.ts";

const MOUNT = "jwt-nomad";
const NAME = "nomad-workloads";
/**
 * This timeout is long because Vault fetches the public keys during the setup, and a new region generates its first key
 * only then.
 */
const SETUP_TIMEOUT_MS = 60_000;

const role = {
  role_type: "jwt",
  bound_audiences: ["vault.io"],
  // The policy reads the namespace from metadata that Vault stores per user. If the user were the job id, jobs of the
  // same name in two namespaces would overwrite each other's metadata, and could then read each other's secrets.
  user_claim: "sub",
  claim_mappings: sameNames("nomad_namespace", "nomad_job_id", "nomad_task"),
  token_type: "service",
  token_period: "30m",
  token_policies: [NAME],
};

export function vaultSetup(env: NodeJS.ProcessEnv, keys: KeySource, kvPath: string): Result<Setup> {
  const address = vaultAddressFrom({}, env);
  if (!address.ok) return address;
  const client = new VaultClient(address.value, SETUP_TIMEOUT_MS);
  const config = { jwks_url: keys.url, jwks_ca_pem: keys.caPem, jwt_supported_algs: ["RS256"], default_role: NAME };
  const resources = [
    authMethod(client),
    {
      ...resourceAt(client, `configuration of ${MOUNT}`, `auth/${MOUNT}/config`, async () => ok(config)),
      // Vault removes the configuration only together with its auth method.
      remove: async () => ok(undefined),
    },
    resourceAt(client, `policy ${NAME}`, `sys/policies/acl/${NAME}`, () => policy(client, kvPath)),
    resourceAt(client, `role ${NAME}`, `auth/${MOUNT}/role/${NAME}`, async () => ok(role)),
  ];
  return ok({ address: address.value.url, resources, hintFor, close: () => client.close() });
}

function hintFor({ code }: Failure): string | undefined {
  if (code === "denied") return "set VAULT_TOKEN to a token that may manage auth methods and policies";
  return code === "unavailable"
    ? "check that Vault is running and unsealed, and set VAULT_ADDR to its address"
    : undefined;
}

function authMethod(client: VaultClient): Resource {
  return {
    ...resourceAt(client, `auth method ${MOUNT}`, `sys/auth/${MOUNT}`, async () => ok({ type: "jwt" })),
    async exists() {
      const accessor = await accessorOf(client);
      return accessor.ok ? ok(accessor.value !== undefined) : accessor;
    },
  };
}

async function accessorOf(client: VaultClient): Promise<Result<string | undefined>> {
  const mounts = await client.call<{ data: Record<string, { accessor: string }> }>("GET", "sys/auth");
  return mounts.ok ? ok(mounts.value.data?.[`${MOUNT}/`]?.accessor) : mounts;
}

async function policy(client: VaultClient, kvPath: string): Promise<Result<object>> {
  const accessor = await accessorOf(client);
  if (!accessor.ok) return accessor;
  const claim = (name: string): string => `{{identity.entity.aliases.${accessor.value}.metadata.${name}}}`;
  const own = `${claim("nomad_namespace")}/${claim("nomad_job_id")}`;
  const rule = (path: string, capability: string): string =>
    `path "${kvPath}/${path}" { capabilities = ["${capability}"] }\n`;
  return ok({
    policy: rule(`data/${own}`, "read") + rule(`data/${own}/*`, "read") + rule(`metadata/${own}/*`, "list"),
  });
}

function resourceAt(client: VaultClient, name: string, path: string, content: () => Promise<Result<object>>): Resource {
  return {
    name,
    async exists() {
      const found = await client.call("GET", path);
      return found.ok || found.failure.code === "not_found" ? ok(found.ok) : found;
    },
    async create() {
      const body = await content();
      return body.ok ? client.call("POST", path, body.value) : body;
    },
    remove: () => client.call("DELETE", path),
  };
}
