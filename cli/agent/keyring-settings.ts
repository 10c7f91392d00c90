import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { IdentityOptions, UpkeepRules } from "#server/keyring";
import { vaultIdentities } from "./vault-settings.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

export function upkeepRules({ server = {} }: AgentSettings): UpkeepRules {
  return {
    intervalMs: server.root_key_gc_interval ?? 10 * MINUTE,
    garbageAgeMs: server.root_key_gc_threshold ?? HOUR,
    rotationAgeMs: server.root_key_rotation_threshold ?? 720 * HOUR,
  };
}

export function identityOptions({ server = {}, acl, vault }: AgentSettings, region: string): IdentityOptions {
  const { client_introduction: introduction = {} } = server;
  return {
    region,
    issuer: server.oidc_issuer || undefined,
    vault: vaultIdentities(vault),
    introduction: {
      // With access control, the default is strict, because a node can receive the jobs and secrets of every team.
      enforcement: introduction.enforcement ?? (acl?.enabled ? "strict" : "warn"),
      defaultTtlMs: introduction.default_identity_ttl ?? 5 * MINUTE,
      maxTtlMs: introduction.max_identity_ttl ?? 30 * MINUTE,
    },
  };
}

export function refuseKeyringSettings({ server = {} }: AgentSettings): Result<never> | undefined {
  const { oidc_issuer: issuer, client_introduction: introduction = {} } = server;
  if (issuer && !(URL.canParse(issuer) && /^https?:\/\/[^?#]+$/.test(issuer)))
    return refuse("oidc_issuer", 'a URL without a query, such as "https://drover.example.com"');
  if (!["none", "warn", "strict", undefined].includes(introduction.enforcement))
    return refuse("client_introduction.enforcement", '"none", "warn" or "strict"');
  const durationsMs = {
    root_key_gc_interval: server.root_key_gc_interval,
    root_key_rotation_threshold: server.root_key_rotation_threshold,
    "client_introduction.default_identity_ttl": introduction.default_identity_ttl,
    "client_introduction.max_identity_ttl": introduction.max_identity_ttl,
  };
  const tooShort = Object.entries(durationsMs).find(([, valueMs]) => valueMs !== undefined && valueMs < 1000);
  return tooShort && refuse(tooShort[0], "at least 1s");
}

function refuse(key: string, wanted: string): Result<never> {
  return err("invalid", `server.${key} must be ${wanted}`, { field: `server.${key}` });
}
