import {
  awaitsApproval,
  awaitsPromotion,
  baselinePercentAt,
  Deployment,
  type DeploymentState,
  isCanarying,
  type ProgressiveState,
  type ProgressiveStep,
  type RegionProgress,
  RolloutProgress,
  type StepSamples,
  Timeline,
} from "#core/model";
import { Chart } from "../design/chart.tsx";
import { Bar, Moments } from "../design/figures.tsx";
import { Panel, Tag } from "../design/layout.tsx";
import { printable } from "../design/lines.tsx";
import { Status } from "../design/status.tsx";
import { Table } from "../design/table.tsx";
import { Ago, numberText, Prose, sentence } from "../design/text.tsx";
import { useRegion } from "../state/app.ts";
import { jobHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";
import { Actions } from "./action.tsx";
import { rolloutActions } from "./job-actions.ts";

export function rolloutStatus(deployment: Deployment): string {
  if (awaitsPromotion(deployment) || awaitsApproval(deployment)) return "waiting";
  return deployment.status === "running" ? "deploying" : deployment.status;
}

/** Shows how many allocations of the new version are healthy. */
export function GroupProgress({ name, state }: { readonly name: string; readonly state: DeploymentState }) {
  const {
    healthyAllocs: healthy,
    unhealthyAllocs: unhealthy,
    placedAllocs: placed,
    desiredTotal,
    desiredCanaries,
  } = state;
  const wanted = isCanarying(state) ? desiredCanaries : desiredTotal;
  return (
    <span class="meter">
      <span class="muted">{name}</span>
      <Bar
        parts={[
          ["good", healthy],
          ["bad", unhealthy],
          ["busy", placed - healthy - unhealthy],
        ]}
        total={Math.max(desiredTotal, placed)}
      />
      {healthy} of {wanted} {isCanarying(state) && "canaries "}healthy{unhealthy > 0 && `, ${unhealthy} unhealthy`}
    </span>
  );
}

export function Rollout({ deployment }: { readonly deployment: Deployment }) {
  const { jobVersion, statusDescription, taskGroups, createTimeMs, isMultiregion } = deployment;
  const groups = Object.entries(taskGroups ?? {});
  return (
    <Panel
      title={`Rollout of version ${jobVersion}`}
      note={<Status word={rolloutStatus(deployment)} isPill />}
      tools={<Actions of={rolloutActions(deployment, useRegion())} />}
    >
      <div class="stack tight padded">
        <p>
          {sentence(statusDescription)}{" "}
          <span class="muted">
            It began <Ago timeMs={createTimeMs} />.
          </span>
        </p>
        {groups.map(([name, state]) => (
          <GroupProgress key={name} name={name} state={state} />
        ))}
      </div>
      {groups.map(
        ([name, { progressive }]) => progressive && <Traffic key={name} state={progressive} deployment={deployment} />,
      )}
      {isMultiregion && <Regions deployment={deployment} />}
    </Panel>
  );
}

/** The agent's message at a gate names a command, for which the page has a button. */
function latestNews({ phase, steps, step, failure, message }: ProgressiveState, { status }: Deployment): string {
  const isAtGate = phase === "waiting" && status === "running";
  return failure || (isAtGate ? `The step to ${steps?.[step]?.percent} % needs approval` : message);
}

function Traffic({ state, deployment }: { readonly state: ProgressiveState; readonly deployment: Deployment }) {
  const { service, canaryPercent, baselineVersion, callers, acknowledged, phase } = state;
  const [steps, baselinePercent] = [state.steps ?? [], baselinePercentAt(canaryPercent)];
  const stablePercent = Number((100 - canaryPercent - baselinePercent).toFixed(2));
  const series = (measure: (samples: StepSamples) => number | null) => {
    const of = (side: "canary" | "baseline") =>
      steps.map((step) => (step[side]?.requests ? measure(step[side]) : null));
    return { labels: steps.map(({ percent }) => `${percent} %`), canary: of("canary"), baseline: of("baseline") };
  };
  return (
    <>
      <div class="stack padded divided">
        <div class="row">
          <h3>Traffic of {service}</h3>
          <span class="legend canary push">
            Canary (version {deployment.jobVersion}) {canaryPercent} %
          </span>
          <span class="legend baseline">
            Baseline (version {baselineVersion}) {baselinePercent} %
          </span>
          <span class="legend idle">Stable {stablePercent} %</span>
        </div>
        <Bar
          isThick
          parts={[
            ["canary", canaryPercent],
            ["baseline", baselinePercent],
            ["idle", stablePercent],
          ]}
          total={100}
        />
        <p>
          <Prose text={sentence(latestNews(state, deployment))} />{" "}
          {phase !== "ended" && (
            <span class="muted">
              {acknowledged} of {callers} callers have applied these weights.
            </span>
          )}
        </p>
        <div class="charts">
          <Chart title="Error rate" unit="%" {...series(({ errors, requests }) => (100 * errors) / requests)} />
          <Chart title="Median latency" unit="ms" {...series(({ p50Ms }) => p50Ms)} />
          <Chart title="Latency, 99th percentile" unit="ms" {...series(({ p99Ms }) => p99Ms)} />
        </div>
      </div>
      <Steps state={state} />
    </>
  );
}

function Steps({ state: { service, steps, step: current, phase } }: { readonly state: ProgressiveState }) {
  const verdictOf = (step: ProgressiveStep): string =>
    step.verdict || (step === steps?.[current] && phase !== "ended" ? phase : "not begun");
  const samplesText = (samples: StepSamples | null): string =>
    samples?.requests
      ? `${samples.errors} of ${numberText(samples.requests)} failed${samples.p50Ms === null ? "" : `, p50 ${samples.p50Ms} ms, p99 ${samples.p99Ms} ms`}`
      : "";
  return (
    <Table
      label={`Steps of ${service}`}
      rows={steps ?? []}
      keyOf={({ percent }) => String(percent)}
      columns={[
        { title: "Step", width: 8, cell: ({ percent }) => `${percent} %` },
        { title: "Verdict", width: 14, cell: (step) => <Status word={verdictOf(step)} /> },
        { title: "Canary", cell: ({ canary }) => samplesText(canary) },
        { title: "Baseline", cell: ({ baseline }) => samplesText(baseline) },
        { title: "Reason", cell: ({ verdict, reason }) => verdict !== "pass" && <span class="muted">{reason}</span> },
      ]}
    />
  );
}

function regionStatus(progress: RegionProgress): string {
  if (!progress.isAnswering) return "unreachable";
  if (progress.awaitsPromotion || progress.awaitsApproval) return "waiting";
  return progress.status === "running" ? "deploying" : progress.status;
}

/** Shows the rollout in all regions of a multi-region job. It is read again when its deployment changes in any of them. */
function Regions({
  deployment: { jobId: id, namespace, jobVersion, modifyIndex },
}: {
  readonly deployment: Deployment;
}) {
  const options = { params: { id }, query: { namespace } };
  const { regions } = useLive("job.deployment", Deployment, { ...options, region: "*" });
  const revision = [modifyIndex, ...regions.flatMap(({ status, rows }) => [status, rows[0]?.modifyIndex])].join();
  const [progress] = useLive("job.rollout", RolloutProgress, { ...options, revision }).rows;
  if (progress?.jobVersion !== jobVersion) return null;
  return (
    <Table
      label="Regions of the rollout"
      rows={progress.regions ?? []}
      keyOf={({ region }) => region}
      columns={[
        { title: "Region", width: 16, cell: ({ region }) => <a href={jobHref({ namespace, id }, region)}>{region}</a> },
        {
          title: "Status",
          width: 14,
          cell: (row) => <Status word={regionStatus(row)} />,
        },
        {
          title: "Reason",
          cell: (row) =>
            `${row.isAnswering ? "" : "The region does not answer. Its last report was: "}${row.statusDescription}`,
        },
        {
          title: "Healthy",
          width: 10,
          cell: (row) => row.desiredTotal > 0 && `${row.healthyAllocs} of ${row.desiredTotal}`,
        },
        { title: "Changed", width: 11, isRight: true, cell: ({ modifyTimeMs }) => <Ago timeMs={modifyTimeMs} /> },
      ]}
    />
  );
}

/** Shows the record that the servers keep of a deployment or a failed allocation, even after it has been collected. */
export function KeptRecord({ id, showsEvents = true }: { readonly id: string; readonly showsEvents?: boolean }) {
  const [timeline] = useLive("timeline.read", Timeline, { params: { id } }).rows;
  const moments = (timeline?.events ?? []).map(({ timeMs, type, subject, message }) => ({
    timeMs,
    title: (
      <>
        {type} <Tag>{subject}</Tag>
      </>
    ),
    detail: message,
  }));
  return (
    <>
      {timeline?.logs?.map(
        ({ task, stream, text }) =>
          text && (
            <Panel key={task + stream} title={`Last lines of ${task}`} note={<Tag>{stream}</Tag>}>
              <pre class="text">{text.trimEnd().split("\n").map(printable).join("\n")}</pre>
            </Panel>
          ),
      )}
      {showsEvents && moments.length > 0 && (
        <Panel title="Timeline">
          <Moments of={moments} />
        </Panel>
      )}
    </>
  );
}
