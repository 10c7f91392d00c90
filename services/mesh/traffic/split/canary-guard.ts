import { err, ok, type Result } from "#core/base";
import type { Transport } from "#integrations/consul";
import { CanaryRecord } from "../canary/record.ts";
import { SideRoutes } from "../canary/side-routes.ts";

/** The maximum number of attempts to end a canary whose controller keeps storing new states. */
const TRIES_MAX = 5;

/**
 * Refuses to split while a canary is under way, because the canary would stop when somebody else changes its shares. A
 * canary that is starting holds the lock before it has stored a state, so both the lock and the state are checked.
 */
export async function checkNoCanary(transport: Transport, service: string): Promise<Result<void>> {
  const record = new CanaryRecord(transport, service);
  const holder = await record.holder();
  const state = await record.read();
  // A token that only permits splits may not be allowed to read the state of canaries. In that case a running canary
  // notices the changed splitter itself.
  if (!state.ok) return unlessDenied(state);
  if (!state.value || state.value.phase === "ended")
    return holder.ok && holder.value !== undefined ? canaryStarts(service, holder.value) : ok(undefined);
  const { plan, step, phase, pausedSinceMs } = state.value;
  const how = pausedSinceMs === undefined ? phase : `${phase}, paused`;
  const where = `${how}, at step ${step + 1} of ${plan.steps.length}`;
  return err("conflict", `a canary of ${service} from ${plan.from} to ${plan.to} is under way (${where})`, {
    hint: `\`mesh canary abort ${service}\` ends it and returns all traffic to ${plan.from}; with -force the shares are overwritten, and the canary ends`,
  });
}

function canaryStarts(service: string, holder: string): Result<void> {
  return err("conflict", `a canary of ${service} is starting: ${holder} has its lock`, {
    hint: "try again in a moment; if that process was killed, its lock ends within 20 s",
  });
}

/**
 * Ends a canary that is under way, because its shares are about to be overwritten. Otherwise a process that resumes the
 * canary would restore the old shares.
 */
export async function endCanary(transport: Transport, service: string): Promise<Result<void>> {
  const record = new CanaryRecord(transport, service);
  for (let tries = 1; ; tries++) {
    const state = await record.read();
    if (!state.ok) return unlessDenied(state);
    if (!state.value || state.value.phase === "ended") return ok(undefined);
    const ending = { outcome: "aborted", reason: "its shares were overwritten by `mesh split -force`" } as const;
    const ended = await record.write({ ...state.value, phase: "ended", pausedSinceMs: undefined, ending });
    if (!ended.ok && ended.failure.code === "cancelled" && tries < TRIES_MAX) continue;
    if (!ended.ok) return unlessDenied(ended);
    // A running controller notices the new state only when it next tries to store its own. Sending it the command
    // `abort` triggers that write.
    const holder = await record.holder();
    if (holder.ok && holder.value !== undefined) await record.sendCommand("abort");
    return new SideRoutes(transport, state.value.plan, true).set({ testers: false, mirror: false });
  }
}

/** Treats a denial as success, because a token for splits needs no access to the state of canaries. */
function unlessDenied(refused: Result<unknown> & { readonly ok: false }): Result<void> {
  return refused.failure.code === "denied" ? ok(undefined) : refused;
}
