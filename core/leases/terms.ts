import type { Failure } from "#core/base";

/**
 * The fraction of its lifetime that an unrenewable secret has left when it is replaced. It is small, because a
 * replacement may restart the task.
 */
const UNRENEWABLE_RESERVE = 0.15;
const LIFETIME_MS_MIN = 1_000;

/** The lifetime of a token or a secret. It uses the wall clock, because it must survive a restart of the machine. */
export interface LeaseTerm {
  readonly endMs: number;
  /** The lifetime that Vault originally granted. Every renewal asks for this lifetime again. */
  readonly fullMs: number;
  /** `exhausted` means that the lease has reached its maximum lifetime. */
  readonly renewal: "possible" | "exhausted" | "never";
}

export interface LeaseStep {
  readonly event: "renew" | "replace";
  readonly atMs: number;
}

export function newTerm(nowMs: number, seconds: number, isRenewable: boolean): LeaseTerm {
  const fullMs = Math.max(seconds * 1000, LIFETIME_MS_MIN);
  return { endMs: nowMs + fullMs, fullMs, renewal: isRenewable ? "possible" : "never" };
}

/**
 * Returns the term after a renewal. Vault shortens renewals near the maximum lifetime, but a slightly shorter one may
 * be due to rounding. The lease therefore counts as exhausted only if it got half of its full term or less.
 */
export function renewedTerm({ fullMs }: LeaseTerm, nowMs: number, seconds: number): LeaseTerm {
  const grantedMs = seconds * 1000;
  return { endMs: nowMs + grantedMs, fullMs, renewal: grantedMs > fullMs / 2 ? "possible" : "exhausted" };
}

/**
 * Returns when to renew or replace a lease. For a renewable lease, that is a third of its full term before it expires,
 * which leaves time for retries or for switching to a new secret.
 */
export function nextLeaseStep({ endMs, fullMs, renewal }: LeaseTerm): LeaseStep {
  const reserveMs = renewal === "never" ? fullMs * UNRENEWABLE_RESERVE : fullMs / 3;
  return { event: renewal === "possible" ? "renew" : "replace", atMs: Math.round(endMs - reserveMs) };
}

/**
 * Whether a failure means that the lease no longer exists. Vault returns status 400 both for that and for a database
 * that is briefly down, so only the message tells them apart.
 */
export function isLeaseGone({ code, message }: Failure): boolean {
  const texts = /(?:lease|token) (?:not found|expired)|invalid lease|not renewable|past the max TTL/;
  return code === "denied" || texts.test(message);
}
