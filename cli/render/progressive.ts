import {
  baselinePercentAt,
  type Deployment,
  type DeploymentState,
  type ProgressiveStep,
  type StepSamples,
} from "#core/model";
import { columns, keyValues } from "./columns.ts";

/** Shows the steps of each group that moves its traffic progressively. The text is empty if there is none. */
export function trafficSections({ taskGroups, jobVersion }: Deployment, hasFigures: boolean): string {
  const groups = Object.entries(taskGroups ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  return groups.map(([name, state]) => sectionOf(name, state, jobVersion, hasFigures)).join("");
}

function sectionOf(group: string, state: DeploymentState, version: number, hasFigures: boolean): string {
  if (!state.progressive) return "";
  const { service, phase, step, steps, canaryPercent, baselineVersion, callers, acknowledged, message } =
    state.progressive;
  const baselinePercent = baselinePercentAt(canaryPercent);
  const stablePercent = Number((100 - canaryPercent - baselinePercent).toFixed(2));
  const isOver = phase === "ended";
  const basics = keyValues([
    ["Service", service],
    ["Phase", phase],
    [
      "Weights",
      `canary v${version} ${canaryPercent} %, baseline v${baselineVersion} ${baselinePercent} %, stable ${stablePercent} %`,
    ],
    ...(isOver || !hasFigures ? [] : [["Acknowledged", `${acknowledged} of ${callers} callers`] as const]),
    ...(isOver ? [] : [["Baseline", `${state.healthyBaselines} of ${state.desiredBaselines} healthy`] as const]),
    ["Latest", message],
  ]);
  const rows = (steps ?? []).map((each, at) => rowOf(each, at === step && !isOver ? phase : "", hasFigures));
  const table = columns([["Step", "Verdict", "Canary", "Baseline", "Reason"], ...rows]);
  return `\n\nTraffic of Task Group ${JSON.stringify(group)}\n${basics}\n\n${table}`;
}

function rowOf(
  { percent, verdict, reason, canary, baseline }: ProgressiveStep,
  phase: string,
  hasFigures: boolean,
): string[] {
  const figures = [canary, baseline].map((samples) => samplesText(hasFigures ? samples : null));
  return [`${percent} %`, verdict || phase || "-", ...figures, reason || "-"];
}

function samplesText(samples: StepSamples | null): string {
  if (!samples || samples.requests === 0) return "-";
  const { requests, errors, p50Ms, p99Ms } = samples;
  return `${errors}/${requests} failed${p50Ms === null ? "" : `, p50 ${p50Ms} ms, p99 ${p99Ms} ms`}`;
}
