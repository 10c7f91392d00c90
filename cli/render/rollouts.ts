import type { RegionProgress, RolloutProgress } from "#core/model";
import { columns } from "./columns.ts";
import { idShower } from "./ids.ts";
import { timestamp } from "./times.ts";

/** Shows one line for each region of a rollout. Nomad's commands have only the first three columns. */
export function rolloutTable({ regions }: RolloutProgress, verbose: boolean, isDetailed: boolean): string {
  const show = idShower(verbose);
  const rows = (regions ?? []).map((each) => [
    each.region,
    each.deploymentId === "" ? "<none>" : show(each.deploymentId),
    each.isAnswering ? each.status : `${each.status} (last known)`,
    each.desiredTotal === 0 ? "N/A" : `${each.healthyAllocs}/${each.desiredTotal}`,
    descriptionOf(each),
  ]);
  const table = [["Region", "ID", "Status", "Healthy", "Description"], ...rows];
  return columns(isDetailed ? table : table.map((row) => row.slice(0, 3)));
}

function descriptionOf({ isAnswering, statusDescription, modifyTimeMs }: RegionProgress): string {
  if (isAnswering) return statusDescription;
  const when = modifyTimeMs === 0 ? "" : ` At ${timestamp(modifyTimeMs)}:`;
  return `Region does not answer.${when} ${statusDescription}`;
}
