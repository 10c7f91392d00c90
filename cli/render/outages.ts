import type { Outage } from "#core/model";
import { columns } from "./columns.ts";
import { ago } from "./times.ts";

export function outageParts(outages: readonly Outage[], nowMs: number): string[] {
  if (outages.length === 0) return [];
  const rows = outages.map(({ system, cluster, sinceMs, reason }) => [system, cluster, ago(sinceMs, nowMs), reason]);
  return [`Unavailable Dependencies\n${columns([["System", "Cluster", "Since", "Reason"], ...rows])}`];
}
