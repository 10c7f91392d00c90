import { formatDuration } from "#core/values";

/**
 * The detail of a task event that says when the first lease of the task ends, in milliseconds since 1970. It is empty in the
 * event that ends an outage.
 */
export const LEASE_END_DETAIL = "vault_lease_end";

/** No task stops while its secrets are valid, because an election in Vault would otherwise stop all such tasks at once. */
export function outageVerdict(onOutage: string, leaseEndMs: number, nowMs: number): "wait" | "keep" | "stop" {
  if (nowMs < leaseEndMs) return "wait";
  return onOutage === "stop" ? "stop" : "keep";
}

export function leaseCountdown(leaseEndMs: number, nowMs: number): string {
  if (leaseEndMs === Infinity) return "its secrets do not expire";
  const distance = formatDuration(Math.ceil(Math.abs(leaseEndMs - nowMs) / 1000) * 1e9);
  return nowMs < leaseEndMs ? `its first lease ends in ${distance}` : `its first lease ended ${distance} ago`;
}
