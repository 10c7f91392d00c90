import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { TokenOptions } from "#server/tokens";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

export function tokenOptions({ acl = {}, server = {} }: AgentSettings): TokenOptions {
  return {
    ttl: { minMs: acl.token_min_expiration_ttl || MINUTE, maxMs: acl.token_max_expiration_ttl || 24 * HOUR },
    garbageAgeMs: Math.max(0, server.acl_token_gc_threshold ?? HOUR),
  };
}

export function refuseTokenSettings(settings: AgentSettings): Result<never> | undefined {
  const { minMs, maxMs } = tokenOptions(settings).ttl;
  if (minMs > 0 && minMs <= maxMs) return undefined;
  return err("invalid", "acl.token_min_expiration_ttl must be positive and at most acl.token_max_expiration_ttl", {
    field: "acl.token_min_expiration_ttl",
    hint: "the defaults are 1m and 24h",
  });
}
