import { messageWithHint } from "#core/base";
import { type ScalingEvent, ScalingStatus } from "#core/model";
import { columns, keyValues, timestamp } from "#cli/render";
import type { Context } from "#cli/shell";

const DECISIONS_SHOWN = 10;

/**
 * Returns what the autoscaler does with the policies that have checks, by their ids. The result is empty if the token
 * may read only the policies, or if the server has no autoscaler.
 */
export async function readStatuses(
  { api, io }: Context,
  query: { readonly job?: string | undefined; readonly prefix?: string },
): Promise<ReadonlyMap<string, ScalingStatus>> {
  const statuses = await api.list("scaling.statuses", ScalingStatus, { query });
  if (statuses.ok) return new Map(statuses.value.map((status) => [status.id, status]));
  if (statuses.failure.code !== "denied" && statuses.failure.code !== "not_found")
    io.err(`The decisions of the autoscaler cannot be shown: ${messageWithHint(statuses.failure)}\n`);
  return new Map();
}

export function statusText({ state, reason, count, evaluateTimeMs, checks, events }: ScalingStatus): string {
  const pairs = keyValues([
    ["State", state],
    ["Reason", reason],
    ["Count", count],
    ["Evaluated", evaluateTimeMs === null ? "not yet" : timestamp(evaluateTimeMs)],
  ]);
  const findings = (checks ?? []).map(({ name, value, count: wish, error }) => {
    if (error !== "") return [name, "-", "-", error];
    return [name, value === null ? "-" : Number(value.toPrecision(4)), wish ?? "no change", "-"];
  });
  const decisions = (events ?? []).slice(0, DECISIONS_SHOWN).map(decisionRow);
  return [
    `Autoscaler:\n${pairs}`,
    ...(findings.length === 0 ? [] : [`Checks:\n${columns([["Name", "Value", "Asks For", "Error"], ...findings])}`]),
    ...(decisions.length === 0 ? [] : [`Decisions:\n${columns([["Date", "From", "To", "Reason"], ...decisions])}`]),
  ].join("\n\n");
}

function decisionRow({ timeMs, previousCount, count, message }: ScalingEvent): (string | number)[] {
  return [timestamp(timeMs), previousCount, count ?? "-", message || "-"];
}
