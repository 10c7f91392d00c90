import { formatDuration } from "#core/values";

/**
 * The detail of a task event that says when the first lease of the task ends, in milliseconds since 1970. It is empty in the
 * event that ends an outage.
 */
export const LEASE_END_DETAIL = "vault_lease_end";

/** The values of `on_outage`. */
export const outagePolicies = ["keep", "stop"] as const;

interface Countdown {
  readonly leaseEndMs: number;
  readonly nowMs: number;
}

/**
 * Decides what happens to a task during an outage. `on_outage` applies only once a lease has ended, because even a
 * leader election in Vault would otherwise stop every task with the policy `stop`.
 */
export function outageVerdict(onOutage: string, { leaseEndMs, nowMs }: Countdown): "wait" | "keep" | "stop" {
  if (nowMs < leaseEndMs) return "wait";
  // `onOutage` is empty if the job names no policy.
  const policy = outagePolicies.find((known) => known === onOutage) ?? "keep";
  switch (policy) {
    case "keep":
      return "keep";
    case "stop":
      return "stop";
  }
}

export function leaseCountdown(countdown: Countdown): string {
  return countdown.leaseEndMs === Infinity ? "its secrets do not expire" : `its first lease ${leaseEnding(countdown)}`;
}

export function leaseEnding({ leaseEndMs, nowMs }: Countdown): string {
  const distance = formatDuration(Math.ceil(Math.abs(leaseEndMs - nowMs) / 1000) * 1e9);
  return nowMs < leaseEndMs ? `ends in ${distance}` : `ended ${distance} ago`;
}
