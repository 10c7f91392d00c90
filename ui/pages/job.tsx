import { useMemo } from "preact/hooks";
import { ALL_REGIONS } from "#core/api";
import {
  AllocListStub,
  Deployment,
  Evaluation,
  hasEnded,
  isDeploymentActive,
  isParameterized,
  isParent,
  isSystemJob,
  Job,
  JobListStub,
  ServiceRegistration,
  type TaskGroup,
  type TroubledJob,
} from "#core/model";
import { Bar } from "../design/figures.tsx";
import { Empty, Facts, Page, Panel, Tabs, Tag } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Table } from "../design/table.tsx";
import { Ago, mebibytesText, megahertzText, Prose } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { Allocations, allocationStatus } from "../parts/allocations.tsx";
import { Evaluations } from "../parts/evaluations.tsx";
import { dispatchJob, launchJob, restartJob, scaleGroup, startJob, stopJob } from "../parts/job-actions.ts";
import { Lazy, Loaded, RegionNotices } from "../parts/loaded.tsx";
import { Logs } from "../parts/logs.tsx";
import { Rollout } from "../parts/rollout.tsx";
import { Scaling } from "../parts/scaling.tsx";
import { ServiceInstances } from "../parts/services.tsx";
import { Cause, Obstacles, useExplanation, Waits } from "../parts/why.tsx";
import { useApp, useRegion } from "../state/app.ts";
import { jobHref, type JobName, pageHref } from "../state/links.ts";
import { type LiveOptions, useLive, useRegionAttention } from "../state/live.ts";
import type { Live } from "../state/store.ts";
import { Deployments, Versions } from "./job-history.tsx";
import { Jobs, jobStatus } from "./jobs.tsx";

export const jobTabs = ["allocations", "deployments", "versions", "services", "evaluations", "logs", "definition"];

export const loadEditor = () => import("./editor.tsx").then(({ Editor }) => Editor);

const about = ({ id, namespace }: JobName): LiveOptions => ({ params: { id }, query: { namespace } });

export function JobPage({ name, tab }: { readonly name: JobName; readonly tab: string }) {
  const [{ session }, region, attention] = [useApp(), useRegion(), useRegionAttention()];
  const live = useLive("job.read", Job, about(name));
  const allocations = useLive("job.allocations", AllocListStub, about(name));
  const [job, [concerns]] = [live.rows[0], attention?.rows ?? []];
  const trouble = concerns?.jobs?.find(({ id, namespace }) => id === name.id && namespace === name.namespace);
  const rollout = concerns?.rollouts?.find(({ jobId, namespace }) => jobId === name.id && namespace === name.namespace);
  const crumbs = (
    <>
      <a href={pageHref("jobs")}>Jobs</a>
      {attention && <a href={pageHref("jobs", attention.region)}>{attention.region}</a>}
      <a href={pageHref("jobs", region, { namespace: name.namespace })}>{name.namespace}</a>
    </>
  );
  const tabs = [
    ["", "Overview"],
    ["allocations", "Allocations"],
    ["deployments", "Rollouts"],
    ["versions", "Versions"],
    ["services", "Services"],
    ["evaluations", "Evaluations"],
    session.may("client.logs.pages", name.namespace) && (["logs", "Logs"] as const),
    ["definition", "Definition"],
  ] as const;
  const missing = (
    <Panel>
      <Empty
        icon="box"
        title={`Namespace ${name.namespace} has no such job.`}
        advice="It may have been purged, or it may run in another region."
      >
        <a href={pageHref("jobs", "", { search: name.id })}>Search all regions</a>
      </Empty>
    </Panel>
  );
  return (
    <Page
      title={name.id}
      crumbs={crumbs}
      status={job && <Status word={jobStatus(job, trouble, rollout)} isPill />}
      actions={job && <JobActions job={job} allocations={allocations} />}
    >
      <RegionNotices regions={attention && attention.status !== "current" ? [attention] : live.regions} />
      <Loaded live={live} empty={missing}>
        {(found) => (
          <>
            <Tabs tabs={tabs} current={tab} hrefOf={(each) => jobHref(name, region, each)} />
            <Tab tab={tab} job={found} allocations={allocations} trouble={trouble} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface Props {
  readonly job: Job;
  readonly allocations: Live<AllocListStub>;
  readonly trouble?: TroubledJob | undefined;
}

function JobActions({ job, allocations }: Props) {
  const [region, { permissions }] = [useRegion(), useApp().session.identity.value];
  const mayPurge =
    permissions.inNamespace(job.namespace, "submit-job") || permissions.inNamespace(job.namespace, "purge-job");
  const running = allocations.rows.filter(
    ({ clientStatus, desiredStatus }) => clientStatus === "running" && desiredStatus === "run",
  );
  if (job.stop) return <Actions of={[startJob(job, region), mayPurge && stopJob(job, region, mayPurge)]} />;
  const launch = isParameterized(job) ? dispatchJob(job, region) : job.periodic && launchJob(job, region);
  return (
    <Actions of={[launch, running.length > 0 && restartJob(job, running, region), stopJob(job, region, mayPurge)]} />
  );
}

function Tab({ tab, ...props }: Props & { readonly tab: string }) {
  const { job, allocations } = props;
  switch (tab) {
    case "allocations":
      return <Allocations live={allocations} of="job" />;
    case "deployments":
      return <Deployments job={job} />;
    case "versions":
      return <Versions job={job} />;
    case "services":
      return <JobServices job={job} />;
    case "evaluations":
      return <JobEvaluations job={job} />;
    case "logs":
      return allocations.isLoading ? null : <Logs namespace={job.namespace} allocations={allocations.rows} />;
    case "definition":
      return <Lazy load={loadEditor} props={{ job }} />;
    default:
      return <Summary {...props} />;
  }
}

function JobServices({ job }: Pick<Props, "job">) {
  return <ServiceInstances live={useLive("job.services", ServiceRegistration, about(job))} />;
}

function JobEvaluations({ job: { id, namespace } }: Pick<Props, "job">) {
  return (
    <Evaluations
      live={useLive("job.evaluations", Evaluation, { params: { id }, query: { namespace, reverse: true } })}
    />
  );
}

function Summary(props: Props) {
  const { job, allocations } = props;
  const [deployment] = useLive("job.deployment", Deployment, about(job)).rows;
  const isShown =
    deployment &&
    deployment.jobCreateIndex === job.createIndex &&
    (isDeploymentActive(deployment) || deployment.status === "failed");
  return (
    <>
      <Explanation {...props} deploymentIndex={deployment?.modifyIndex} />
      {isShown && !job.stop && <Rollout deployment={deployment} />}
      <div class="columns">
        <div class="stack">
          <Groups {...props} />
          <Scaling job={job} />
        </div>
        <About job={job} />
      </div>
      {isParent(job) ? <Children job={job} /> : <Allocations live={allocations} of="job" />}
    </>
  );
}

function Explanation({
  job,
  allocations,
  trouble,
  deploymentIndex,
}: Props & { readonly deploymentIndex: number | undefined }) {
  const region = useRegion();
  const unwell = allocations.rows.filter(
    (row) => !["running", "complete", "failed", "lost"].includes(allocationStatus(row)),
  );
  const isNeeded = trouble !== undefined || unwell.length > 0 || job.status !== "running" || isParent(job);
  const revision = [
    job.modifyIndex,
    trouble?.modifyIndex,
    deploymentIndex,
    unwell.reduce((sum, row) => sum + row.modifyIndex, 0),
    // An allocation can go from running to complete between two answers, without ever being seen as stopping.
    allocations.rows.filter(({ clientStatus }) => hasEnded(clientStatus)).length,
  ].join();
  const [explanation] = useExplanation(job, region, isNeeded ? revision : undefined).rows;
  // The panel of the rollout already says what that waits for.
  const waits = explanation?.waits?.filter(({ kind }) => kind !== "deployment") ?? [];
  if (!explanation || (waits.length === 0 && !explanation.groups?.length && !trouble)) return null;
  return (
    <Panel
      title="Why"
      note={waits[0]?.message !== explanation.summary && <span class="muted">{explanation.summary}</span>}
    >
      <ul class="items">
        {trouble?.cause && (
          <li>
            <Cause job={trouble} region={region} />
          </li>
        )}
        <Obstacles of={explanation.groups} region={region} />
        <Waits of={waits} />
      </ul>
    </Panel>
  );
}

function Groups({ job, allocations }: Props) {
  const region = useRegion();
  const counts = useMemo(
    () => Map.groupBy(allocations.rows, (row) => `${allocationStatus(row)} ${row.taskGroup}`),
    [allocations],
  );
  const count = (status: string, { name }: TaskGroup): number => counts.get(`${status} ${name}`)?.length ?? 0;
  const sum = ({ tasks }: TaskGroup, name: "cpu" | "memoryMb"): number =>
    (tasks ?? []).reduce((total, { resources }) => total + (resources?.[name] ?? 0), 0);
  const hasCount = !isSystemJob(job) && !isParent(job);
  const running = (group: TaskGroup) => (
    <span class="meter">
      <Bar
        parts={[
          ["good", count("running", group)],
          ["busy", count("pending", group)],
        ]}
        total={Math.max(group.count, count("running", group) + count("pending", group))}
      />
      {count("running", group)}
      {hasCount && (count("running", group) > group.count ? ` (${group.count} wanted)` : ` of ${group.count}`)}
    </span>
  );
  return (
    <Panel title="Groups">
      <Table
        label="Groups"
        rows={job.taskGroups ?? []}
        keyOf={({ name }) => name}
        columns={[
          { title: "Group", cell: ({ name }) => <span class="name">{name}</span> },
          { title: "Tasks", cell: ({ tasks }) => tasks?.map(({ name }) => name).join(", ") },
          {
            title: "Each reserves",
            cell: (group) => `${megahertzText(sum(group, "cpu"))}, ${mebibytesText(sum(group, "memoryMb"))}`,
          },
          { title: "Running", cell: running },
          {
            title: "Actions",
            width: 9,
            isRight: true,
            cell: (group) => <Actions of={[hasCount && !job.stop && scaleGroup(job, group, region)]} />,
          },
        ]}
      />
    </Panel>
  );
}

function datacentersText(names: readonly string[]): string {
  return names.includes("*") ? "any datacenter" : `datacenter${names.length > 1 ? "s" : ""} ${names.join(", ")}`;
}

function About({ job }: Pick<Props, "job">) {
  const region = useRegion();
  // Only web addresses become links, because `javascript:` would run the author's code with the reader's token.
  const links = (job.ui?.links ?? []).map(({ label, url }) => (
    <div key={label + url}>
      {/^https?:\/\//i.test(url) ? (
        <a href={url} rel="noreferrer noopener" target="_blank">
          {label}
        </a>
      ) : (
        `${label} (${url})`
      )}
    </div>
  ));
  return (
    <Panel title="About">
      {job.ui?.description && (
        <p class="padded">
          <Prose text={job.ui.description} />
        </p>
      )}
      <Facts
        of={[
          ["Type", `${job.type}, priority ${job.priority}`],
          [
            "Version",
            <>
              {job.version}{" "}
              <span class="muted">
                from <Ago timeMs={job.submitTimeMs} />
              </span>{" "}
              <Tag>{job.versionTag?.name}</Tag>
            </>,
          ],
          ["Runs in", `${datacentersText(job.datacenters ?? [])}, pool ${job.nodePool}`],
          [
            "Regions",
            job.multiregion?.regions?.map(({ name }) => (
              <span key={name}>
                <a href={jobHref(job, name)}>{name}</a>{" "}
              </span>
            )),
          ],
          ["Schedule", job.periodic && <code>{job.periodic.spec || job.periodic.specs?.join(", ")}</code>],
          [
            "Parent",
            job.parentId && (
              <a href={jobHref({ namespace: job.namespace, id: job.parentId }, region)}>{job.parentId}</a>
            ),
          ],
          ["Links", links.length > 0 && links],
          ...Object.entries(job.meta ?? {}).map(([name, value]) => [`meta.${name}`, value] as const),
        ]}
      />
    </Panel>
  );
}

function Children({ job: { id, namespace } }: Pick<Props, "job">) {
  const [region, { homeRegion }] = [useRegion(), useApp()];
  const jobs = useLive("jobs.list", JobListStub, { region: ALL_REGIONS, query: { namespace, prefix: `${id}/` } });
  const own = useMemo(
    () => ({ ...jobs, regions: jobs.regions.filter((each) => each.region === (region || homeRegion)) }),
    [jobs],
  );
  return <Jobs live={own} label="Launches" advice="Each launch of this job appears here as a job of its own." />;
}
