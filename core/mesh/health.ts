import type { HealthCheck, HealthRow } from "./chain.ts";

/**
 * Matches the TTL check of a proxy that Drover started, but not its alias check. The proxy keeps the TTL check passing
 * by reporting to Consul.
 */
const PROXY_CHECK = /^drover-mesh:(?!.*:alias$)/;
/** The output with which a healthy proxy reports to Consul. */
export const PROXY_WELL = "Envoy has accepted its listener";
/**
 * Matches the output of a check whose TTL has expired, or that has not run at all. A proxy that is really unhealthy
 * reports a reason instead.
 */
const NOT_REPORTED = /^(?:$|TTL expired)/;

/**
 * Corrects the instances that Consul returns after it was unreachable. During that time no proxy could report, so the
 * checks of healthy proxies expired too. Such a check is changed to passing if the proxy was healthy in `before`.
 * Callers use this only until the proxies have had time to report again.
 */
export function untilReported(before: readonly HealthRow[], now: readonly HealthRow[]): readonly HealthRow[] {
  const wellBefore = new Set(before.filter((row) => !row.Checks.some(isProxyCritical)).map(idOf));
  return now.map((row) => {
    if (!wellBefore.has(idOf(row))) return row;
    return { ...row, Checks: row.Checks.map((check) => (isRunOut(check) ? { ...check, Status: "passing" } : check)) };
  });
}

/**
 * Whether a proxy that was healthy is critical only because its Consul agent has restarted. Until the proxy reports
 * again, the agent shows such a check as critical, with the output of its last success. If the proxy has exited, the
 * check can keep that output for minutes, so callers must not treat it as healthy for long.
 */
export function isAgentRestarted(before: readonly HealthRow[], now: readonly HealthRow[]): boolean {
  const unheard = now.filter((row) => row.Checks.some(isUnheardProxy)).map(idOf);
  return before.some((row) => unheard.includes(idOf(row)) && !row.Checks.some(isProxyCritical));
}

function isProxyCritical({ CheckID: id, Status: status }: HealthCheck): boolean {
  return status === "critical" && PROXY_CHECK.test(id);
}

/** Whether a proxy's check is critical although its output is that of a healthy report, as after an agent restart. */
function isUnheardProxy(check: HealthCheck): boolean {
  return isProxyCritical(check) && check.Output === PROXY_WELL;
}

/** Whether a proxy's check is critical only because the proxy has not reported. */
function isRunOut(check: HealthCheck): boolean {
  return isUnheardProxy(check) || (isProxyCritical(check) && NOT_REPORTED.test(check.Output ?? ""));
}

function idOf({ Node: node, Service: service }: HealthRow): string {
  return `${node.Node} ${service.ID}`;
}

type Health = "passing" | "warning" | "critical";

/** Returns the worst state among an instance's checks. */
export function healthOf({ Checks: checks }: HealthRow): Health {
  if (checks.some((check) => check.Status === "critical" && !isUnheardAlias(check))) return "critical";
  return checks.some((check) => check.Status === "warning") ? "warning" : "passing";
}

/**
 * The outputs of an alias check that passes or has not run yet. They do not explain why the check would be critical.
 */
const noReason = /^(?:|No checks found\.|All checks passing\.)$/;

/**
 * Whether an alias check is critical only because it has not run yet. After a start, Consul's agent reports every check
 * as critical until it has run, with the output that was last stored. An alias check that is really critical says why.
 * See docs/decisions/0079-alias-checks-without-a-reason-are-ignored.md.
 */
function isUnheardAlias({ CheckID: id, Type: type, Output: output }: HealthCheck): boolean {
  const isAlias = type === "alias" || /^drover-mesh:.*:alias$/.test(id);
  return isAlias && output !== undefined && noReason.test(output);
}
