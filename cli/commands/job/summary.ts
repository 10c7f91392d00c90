import type { JobSummary } from "#core/model";

export const SUMMARY_HEADER = ["Task Group", "Queued", "Starting", "Running", "Failed", "Complete", "Lost", "Unknown"];

export function summaryRows(summary: JobSummary | null): (string | number)[][] {
  const groups = Object.entries(summary?.summary ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  return groups.map(([name, g]) => [name, g.queued, g.starting, g.running, g.failed, g.complete, g.lost, g.unknown]);
}
