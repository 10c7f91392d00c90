import { type LeaseTerm, newTerm } from "./terms.ts";

const REREAD_MS_MIN = 1_000;

/** The JSON of an answer from Vault. A number that a double cannot hold is an `ExactNumber`. */
export interface VaultBody {
  readonly [member: string]: unknown;
  readonly lease_id?: string;
  readonly lease_duration?: number;
  readonly renewable?: boolean;
  readonly data?: Readonly<Record<string, unknown>> | null;
  readonly auth?: {
    readonly client_token?: string;
    readonly lease_duration?: number;
    readonly renewable?: boolean;
    readonly metadata?: { readonly role?: string } | null;
  } | null;
}

/** Returns the lifetime of a leased secret, a certificate, a token or an AppRole secret. Other answers do not expire. */
export function secretTermOf(body: VaultBody, nowMs: number): LeaseTerm | undefined {
  if (body.lease_id) return newTerm(nowMs, positive(body.lease_duration) ?? 0, body.renewable === true);
  const expiration = body.data?.["certificate"] ? positive(body.data["expiration"]) : undefined;
  if (expiration !== undefined) return newTerm(nowMs, expiration - nowMs / 1000, false);
  const seconds = positive(body.auth?.lease_duration) ?? positive(body.data?.["secret_id_ttl"]);
  return seconds === undefined ? undefined : newTerm(nowMs, seconds, false);
}

/** Returns the time until a secret without a lease is read again. */
export function rereadDelayMs({ data, lease_duration: advised }: VaultBody, usualMs: number): number {
  // Vault changes the password of a static database role when its `ttl` has run out.
  const isRotated = data?.["rotation_period"] !== undefined || data?.["rotation_schedule"] !== undefined;
  const seconds = isRotated ? (positive(data["ttl"]) ?? 0) + 1 : (positive(advised) ?? Infinity);
  return Math.max(REREAD_MS_MIN, Math.min(seconds * 1000, usualMs));
}

function positive(value: unknown): number | undefined {
  return typeof value === "number" && value > 0 ? value : undefined;
}
