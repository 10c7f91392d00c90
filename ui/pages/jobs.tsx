import { useMemo } from "preact/hooks";
import { ALL_REGIONS } from "#core/api";
import { type Attention, type Deployment, JobListStub, type TaskGroupSummary, type TroubledJob } from "#core/model";
import { Bar } from "../design/figures.tsx";
import { Icon } from "../design/icon.tsx";
import { Empty, Page, Tag } from "../design/layout.tsx";
import { Status, toneOf } from "../design/status.tsx";
import { timeColumn } from "../design/table.tsx";
import { numberText, sentence } from "../design/text.tsx";
import { List, RegionChoice } from "../parts/loaded.tsx";
import { rolloutStatus } from "../parts/rollout.tsx";
import { JobReason } from "../parts/why.tsx";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { jobHref, type JobName, pageHref } from "../state/links.ts";
import { type Placed, placedRows, useAttention, useLive } from "../state/live.ts";
import type { Live } from "../state/store.ts";

/** The order in which jobs are listed. */
const URGENCY = ["bad", "warn", "busy", "good", "idle"];

interface Row extends Placed<JobListStub> {
  readonly status: string;
  readonly trouble: TroubledJob | undefined;
  readonly rollout: Deployment | undefined;
}

export function jobStatus(
  { stop, status }: { stop: boolean; status: string },
  trouble?: TroubledJob,
  rollout?: Deployment,
): string {
  if (stop) return "stopped";
  return trouble?.trouble ?? (rollout ? rolloutStatus(rollout) : status === "dead" ? "complete" : status);
}

export function RunJobLink() {
  const region = useRegion();
  return useApp().session.may("jobs.register") ? (
    <a class="button primary" href={pageHref("jobs/run", region)}>
      <Icon name="play" />
      Run a job
    </a>
  ) : null;
}

export function JobsPage() {
  const [region, [namespace]] = [useRegion(), useParameter("namespace")];
  const jobs = useLive("jobs.list", JobListStub, {
    region: ALL_REGIONS,
    query: { namespace: namespace || "*", filter: 'ParentID == ""' },
  });
  const shown = useMemo(
    () => ({ ...jobs, regions: jobs.regions.filter((each) => ["", each.region].includes(region)) }),
    [jobs, region],
  );
  return (
    <Page
      title="Jobs"
      actions={
        <>
          <RegionChoice offersAll />
          <RunJobLink />
        </>
      }
    >
      <Jobs
        live={shown}
        label={namespace ? `Jobs in ${namespace}` : "All jobs"}
        advice="Run one from the editor, or with `drover job run`."
      />
    </Page>
  );
}

export function Jobs({
  live,
  label,
  advice,
}: {
  readonly live: Live<JobListStub>;
  readonly label: string;
  readonly advice: string;
}) {
  const attention = useAttention();
  const rows = useMemo(() => rowsOf(live, attention), [live, attention]);
  return (
    <List
      label={label}
      live={live}
      rows={rows}
      keyOf={({ row, region }) => jobHref(row, region)}
      empty={<Empty icon="box" title="There are no jobs." advice={advice} />}
      columns={[
        {
          title: "Job",
          width: 28,
          value: ({ row }) => `${row.id} ${row.namespace}`,
          cell: ({ row, region }) => (
            <>
              <a class="name" href={jobHref(row, region)}>
                {row.id}
              </a>{" "}
              <Tag>{row.namespace !== "default" && row.namespace}</Tag>
            </>
          ),
        },
        live.regions.length > 1 && { title: "Region", width: 9, value: ({ region }) => region },
        {
          title: "Type",
          width: 11,
          value: ({ row }) => (row.periodic ? "periodic" : row.parameterizedJob ? "parameterized" : row.type),
        },
        { title: "Status", width: 13, value: ({ status }) => status, cell: ({ status }) => <Status word={status} /> },
        {
          title: "Reason",
          cell: (job) => (
            <div class="muted">
              <Reason job={job} />
            </div>
          ),
        },
        {
          title: "Running",
          width: 14,
          cell: ({ row }) => <Running groups={Object.values(row.jobSummary?.summary ?? {})} />,
        },
        timeColumn<Row>("Submitted", ({ row }) => row.submitTimeMs),
      ]}
    />
  );
}

function rowsOf(jobs: Live<JobListStub>, attention: Live<Attention>): Row[] {
  const keyOf = ({ namespace, id }: JobName, region: string): string => `${region} ${namespace} ${id}`;
  const troubles = new Map(
    placedRows(attention, ([row]) => row?.jobs ?? []).map(({ row, region }) => [keyOf(row, region), row]),
  );
  const rollouts = new Map(
    placedRows(attention, ([row]) => row?.rollouts ?? []).map(({ row, region }) => [
      keyOf({ ...row, id: row.jobId }, region),
      row,
    ]),
  );
  const rows = placedRows(jobs, (all) => all).map((job) => {
    const [trouble, rollout] = [troubles.get(keyOf(job.row, job.region)), rollouts.get(keyOf(job.row, job.region))];
    return { ...job, trouble, rollout, status: jobStatus(job.row, trouble, rollout) };
  });
  const rank = ({ status }: Row): number => URGENCY.indexOf(toneOf(status));
  return rows.sort(
    (left, right) => rank(left) - rank(right) || (left.row.id < right.row.id ? -1 : Number(left.row.id > right.row.id)),
  );
}

function Reason({ job: { row, trouble, rollout, region, isOld } }: { readonly job: Row }) {
  if (isOld) return <p>This is the last known state.</p>;
  if (trouble) return <JobReason job={trouble} region={region} isShort />;
  if (rollout) return <p>{sentence(rollout.statusDescription)}</p>;
  // The summary of what needs attention lists only the first of many pending jobs.
  const unlisted = { ...row, trouble: "pending", working: 0, wanted: 0, allocId: "", cause: "" } as const;
  return row.status === "pending" ? <JobReason job={unlisted} region={region} isShort /> : null;
}

function Running({ groups }: { readonly groups: readonly TaskGroupSummary[] }) {
  const sum = (name: keyof TaskGroupSummary): number => groups.reduce((total, group) => total + group[name], 0);
  const [running, starting, waiting] = [sum("running"), sum("starting"), sum("queued") + sum("unknown")];
  return (
    <span class="meter">
      <Bar
        parts={[
          ["good", running],
          ["busy", starting],
          ["warn", waiting],
        ]}
        total={running + starting + waiting}
      />
      <span class="amount">{numberText(running)}</span>
    </span>
  );
}
