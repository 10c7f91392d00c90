import { ExactNumber, ok, type Result } from "#core/base";
import type { AclToken, StoredAclToken } from "#core/model";
import { formatDuration, parseDuration } from "#core/values";
import { firstRefusal, invalid } from "./refusal.ts";

export interface TtlBounds {
  readonly minMs: number;
  readonly maxMs: number;
}

type Lifetime = Pick<StoredAclToken, "createTimeMs" | "expirationTimeMs" | "ttlMs">;

export function hasExpired({ expirationTimeMs }: Pick<AclToken, "expirationTimeMs">, nowMs: number): boolean {
  return expirationTimeMs !== null && expirationTimeMs !== 0 && expirationTimeMs <= nowMs;
}

/** Computes when a new token expires. If the request has both a TTL and an expiration time, the earlier one applies. */
export function lifetimeOf(sent: AclToken, { minMs, maxMs }: TtlBounds, nowMs: number): Result<Lifetime> {
  const ttlMs = ttlMsOf(sent);
  if (!ttlMs.ok) return ttlMs;
  if (ttlMs.value === 0 && !sent.expirationTimeMs) return ok({ createTimeMs: nowMs, expirationTimeMs: 0, ttlMs: 0 });
  const leftMs = Math.min(ttlMs.value || Infinity, (sent.expirationTimeMs || Infinity) - nowMs);
  const beyond = (boundMs: number): string =>
    `${formatDuration(boundMs * 1e6)} in the future (was ${formatDuration(leftMs * 1e6)})`;
  const refusal = firstRefusal("token", [
    [
      leftMs < minMs,
      `expiration time cannot be less than ${beyond(minMs)}`,
      "acl.token_min_expiration_ttl sets this limit",
    ],
    [
      leftMs > maxMs,
      `expiration time cannot be more than ${beyond(maxMs)}`,
      "acl.token_max_expiration_ttl sets this limit",
    ],
  ]);
  return refusal ?? ok({ createTimeMs: nowMs, expirationTimeMs: nowMs + leftMs, ttlMs: ttlMs.value });
}

function ttlMsOf({ expirationTtl: sent }: AclToken): Result<number> {
  const plain = sent instanceof ExactNumber ? Number(sent.literal) : (sent ?? 0);
  const valueNs = typeof plain === "string" ? parseDuration(plain || "0") : plain;
  if (typeof valueNs === "number" && valueNs >= 0 && valueNs < 2 ** 63) return ok(Math.ceil(valueNs / 1e6));
  return invalid("token", "token expiration TTL must be a positive duration", "write a duration such as 30m or 8h");
}

/**
 * Checks that an update changes neither the `global` flag of a token nor its expiration. The update may repeat the
 * expiration or leave it out.
 */
export function checkUnchanged(sent: AclToken, known: StoredAclToken): Result<void> {
  const ttlMs = ttlMsOf(sent);
  if (!ttlMs.ok) return ttlMs;
  const hint = "create a new token instead";
  const refusal = firstRefusal("token", [
    [sent.global !== known.global, `cannot toggle global mode of ${known.accessorId}`, hint],
    [![0, known.ttlMs].includes(ttlMs.value), "cannot update expiration TTL", hint],
    [![null, 0, known.expirationTimeMs].includes(sent.expirationTimeMs), "cannot update expiration time", hint],
  ]);
  return refusal ?? ok(undefined);
}
