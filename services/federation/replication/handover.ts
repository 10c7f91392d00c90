import { err, ok, type Result } from "#core/base";
import type { Authority } from "#core/model";
import type { LocalRules } from "./local-rules.ts";
import { type Appointment, MESSAGE_TIMEOUT_MS, messages } from "./messages.ts";

const TAKE_OVER_MS = 5000;
const OPTIONS = { timeoutMs: TAKE_OVER_MS + MESSAGE_TIMEOUT_MS };
const STATUS_HINT = "see `drover operator replication status`";

/**
 * Moves the authority to a region. The old authority first writes the new epoch, after which it refuses writes. The
 * successor learns of the epoch, copies the last changes, and only then accepts writes. Both continue from their own
 * logs, so a handover that has begun completes even if this function does not.
 */
export async function moveAuthority(local: LocalRules, region: string, isForced: boolean): Promise<Result<unknown>> {
  const { regions } = local.ports;
  if (!regions.names().includes(region))
    return err("bad_request", `region ${JSON.stringify(region)} is not known`, {
      hint: `the regions are ${regions.names().join(", ")}`,
    });
  if (region === regions.own && local.isHolder && !(isForced && local.state)) return ok(undefined);
  const take = (authority: Authority | null, force: boolean): Promise<Result<Authority>> =>
    regions.send(region, messages.take, { authority, region, isForced: force }, OPTIONS);
  const request = { authority: local.authority, region, isForced: false };
  const given = await regions.send(local.authoritativeRegion, messages.giveUp, request, OPTIONS);
  const orderly = given.ok ? await take(given.value, false) : given;
  // A first authority needs a higher epoch to replace another first one. A region that has not joined yet uses force
  // only to give up its own rules, which must not affect the other regions.
  const raisesEpoch = !orderly.ok || (orderly.value.epoch === 1 && local.state?.hasJoined === true);
  const taken = isForced && raisesEpoch ? await take(local.authority, true) : orderly;
  if (taken.ok) return local.adopt(taken.value, "follower", isForced);
  const hint = taken.failure.hint ?? `${STATUS_HINT}; if the old authority is lost, use -force`;
  return { ok: false, failure: { ...taken.failure, hint } };
}

/** Hands this region's authority to another region, after checking that the successor has a copy of the rules. */
export async function giveUp(
  local: LocalRules,
  { authority: sent, region }: Appointment,
  from: string,
): Promise<Result<Authority>> {
  await local.learn(sent, from);
  const { authority, ports } = local;
  if (authority?.region === region && (!sent || sent.id === authority.id || sent.epoch < authority.epoch))
    return ok(authority);
  if (!authority || authority.id !== sent?.id || !local.isHolder)
    return err("conflict", `region "${ports.regions.own}" does not hold the rules that region "${from}" follows`);
  const report = await ports.regions.send(region, messages.report, { authority }, { timeoutMs: MESSAGE_TIMEOUT_MS });
  if (!report.ok || report.value.authority?.id !== authority.id || !report.value.hasCopy) {
    const reason = report.ok ? "has not copied the rules" : `does not answer: ${report.failure.message}`;
    return err("unavailable", `the authority stays in "${authority.region}", because region "${region}" ${reason}`, {
      hint: STATUS_HINT,
    });
  }
  return local.authority?.id === authority.id ? local.appoint(region, "giver", null) : changedTo(local);
}

/**
 * Waits until this region has taken over the authority. A forced request makes it the authority at once, with the rules
 * that it has now.
 */
export async function take(
  local: LocalRules,
  appointment: Appointment,
  from: string,
  signal: AbortSignal,
): Promise<Result<Authority>> {
  const { authority: sent, region, isForced } = appointment;
  await local.learn(sent, from);
  // A forced request that arrives late or twice must not undo a later change, so it is not forced if this region
  // already knows a higher epoch than the sender.
  const isOvertaken = sent !== null && (local.authority?.epoch ?? 0) > sent.epoch;
  if (isForced && !isOvertaken) return local.appoint(region, "holder", sent);
  await local.until(() => local.isHolder || local.authoritativeRegion !== region, TAKE_OVER_MS, signal);
  if (local.isHolder && local.authority) return ok(local.authority);
  if (local.authoritativeRegion !== region) return changedTo(local);
  return err("timeout", `region "${region}" is named as the authority, but has not received the newest rules yet`);
}

function changedTo({ authoritativeRegion }: LocalRules): Result<never> {
  return err("conflict", `the authority has moved to region "${authoritativeRegion}" in the meantime`, {
    hint: "try again",
  });
}
