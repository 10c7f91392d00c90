import { type Deployment, type DeploymentState, isReserved } from "#core/model";
import { columns, keyValues } from "./columns.ts";
import { idShower } from "./ids.ts";
import { trafficSections } from "./progressive.ts";
import { timestamp } from "./times.ts";

/** Shows one line for each deployment, the newest first. */
export function deploymentTable(deployments: readonly Deployment[], verbose: boolean): string {
  const show = idShower(verbose);
  const newest = deployments.toSorted((left, right) => right.createIndex - left.createIndex);
  const rows = newest.map((d) => [show(d.id), d.jobId, d.jobVersion, d.status, d.statusDescription]);
  return columns([["ID", "Job ID", "Job Version", "Status", "Description"], ...rows]);
}

/** Shows a deployment with the progress of its groups. Without figures, the text omits the counts of requests. */
export function deploymentText(deployment: Deployment, verbose: boolean, regions?: string, hasFigures = true): string {
  const basics = keyValues([
    ["ID", idShower(verbose)(deployment.id)],
    ["Job ID", deployment.jobId],
    ["Job Version", deployment.jobVersion],
    ["Status", deployment.status],
    ["Description", deployment.statusDescription],
  ]);
  return withSections(basics, deployment, regions) + trafficSections(deployment, hasFigures);
}

/** Shows a deployment as a part of the status of its job. */
export function latestDeploymentText(deployment: Deployment, verbose: boolean): string {
  const basics = keyValues([
    ["ID", idShower(verbose)(deployment.id)],
    ["Status", deployment.status],
    ["Description", deployment.statusDescription],
  ]);
  return withSections(basics, deployment) + trafficSections(deployment, true);
}

function withSections(basics: string, deployment: Deployment, regions?: string): string {
  const multiregion = regions === undefined ? "" : `\n\nMultiregion Deployment\n${regions}`;
  return `${basics}${multiregion}${isReserved(deployment) ? "" : `\n\nDeployed\n${groupTable(deployment)}`}`;
}

interface Column {
  readonly title: string;
  readonly value: (state: DeploymentState) => string | number | boolean;
  /** Says whether a group needs the column. Without this, the column is always shown. */
  readonly isNeeded?: (state: DeploymentState) => boolean;
}

const hasCanaries = (state: DeploymentState): boolean => state.desiredCanaries > 0;

const groupColumns: readonly Column[] = [
  { title: "Auto Revert", value: (state) => state.autoRevert, isNeeded: (state) => state.autoRevert },
  { title: "Promoted", value: (state) => (hasCanaries(state) ? state.promoted : "N/A"), isNeeded: hasCanaries },
  { title: "Desired", value: (state) => state.desiredTotal },
  {
    title: "Canaries",
    value: (state) => (hasCanaries(state) ? state.desiredCanaries : "N/A"),
    isNeeded: hasCanaries,
  },
  { title: "Placed", value: (state) => state.placedAllocs },
  { title: "Healthy", value: (state) => state.healthyAllocs },
  { title: "Unhealthy", value: (state) => state.unhealthyAllocs },
  {
    title: "Progress Deadline",
    value: (state) => (state.requireProgressByMs > 0 ? timestamp(state.requireProgressByMs) : "N/A"),
  },
];

function groupTable({ taskGroups }: Deployment): string {
  const groups = Object.entries(taskGroups ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  const shown = groupColumns.filter(({ isNeeded }) => !isNeeded || groups.some(([, state]) => isNeeded(state)));
  const rows = groups.map(([name, state]) => [name, ...shown.map(({ value }) => value(state))]);
  return columns([["Task Group", ...shown.map(({ title }) => title)], ...rows]);
}
