import { formatDuration } from "#core/values";

/**
 * A key in the details of a task event. Its value is the time at which the task's first lease expires, in milliseconds
 * since 1970. The value is empty in the event that reports the end of a Vault outage.
 */
export const LEASE_END_DETAIL = "vault_lease_end";

/** The values of `on_outage`. */
export const outagePolicies = ["keep", "stop"] as const;

interface Countdown {
  readonly leaseEndMs: number;
  readonly nowMs: number;
}

/**
 * Decides what happens to a task during a Vault outage. `on_outage` applies only once a lease has expired. Otherwise,
 * even a brief leader election in Vault would stop every task with the policy `stop`.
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
