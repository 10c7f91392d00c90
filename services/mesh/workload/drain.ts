import type { Clock, Result, Timers } from "#core/base";
import type { EnvoyAdmin } from "#integrations/envoy-admin";
import { openIn } from "#mesh/local";

/**
 * A proxy counts as unused once no request or connection has arrived for this long. The delay gives callers time to
 * learn that the proxy is leaving.
 */
const QUIET_MS = 2_000;
const POLL_MS = 200;
const STATISTICS = "^(http|listener)\\..*downstream_(cx|rq)_(active|total)$";
/** No part of these patterns may be searched again for each match of another part, because the task chooses the names. */
const OWNER = /^(?:http|listener)\.(\S+)\.downstream_\w+$/;
const INBOUND_OWNER = /^(?:public_listener|ingress_\d+|\w+_gateway)$|.\.internal\../;

type Ask = <T>(use: (admin: EnvoyAdmin) => Promise<Result<T>>) => Promise<Result<T>>;

/**
 * Waits until a deregistered proxy has no open requests and gets no new ones. The proxy keeps accepting connections in
 * the meantime, so a caller that is slow to learn of the change loses no request.
 */
export async function drain(ask: Ask, ports: { clock: Clock; timers: Timers; signal: AbortSignal }): Promise<void> {
  const { clock, timers, signal } = ports;
  // From now on, Envoy asks its HTTP clients to close their connection after the next response.
  await ask((admin) => admin.call("/healthcheck/fail", "POST"));
  let last = { arrived: -1, atMs: 0 };
  while (!signal.aborted) {
    const counters = await ask((admin) => admin.counters(STATISTICS));
    if (!counters.ok) return;
    const inbound = new Map([...counters.value].filter(([name]) => isInbound(name)));
    const arrived = [...inbound].reduce((sum, [name, count]) => (name.endsWith("_total") ? sum + count : sum), 0);
    if (arrived !== last.arrived) last = { arrived, atMs: clock.monotonicMs() };
    if (openIn(inbound) === 0 && clock.monotonicMs() - last.atMs >= QUIET_MS) return;
    await new Promise<void>((resolve) => void timers.after(POLL_MS, resolve));
  }
}

/** Whether a statistic belongs to a listener for incoming calls, and not to one for upstreams or health checks. */
function isInbound(name: string): boolean {
  return INBOUND_OWNER.test(OWNER.exec(name)?.[1] ?? "") && !name.includes(".worker_");
}
