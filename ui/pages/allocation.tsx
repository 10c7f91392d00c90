import { ownMember, shortId } from "#core/base";
import { Allocation, AllocListStub, CheckResult, hasEnded, type TaskEvent, type TaskState } from "#core/model";
import { Moments } from "../design/figures.tsx";
import { Empty, Facts, Notice, Page, Panel, Tabs, Tag } from "../design/layout.tsx";
import { Status, type Tone, toneOf } from "../design/status.tsx";
import { Table } from "../design/table.tsx";
import { addressText, Ago, IdLink, mebibytesText, megahertzText, numberText, sentence } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { allocationReason, Allocations, allocationStatus } from "../parts/allocations.tsx";
import { Lazy, Loaded, RegionChoice, RegionNotices } from "../parts/loaded.tsx";
import { Logs } from "../parts/logs.tsx";
import { KeptRecord } from "../parts/rollout.tsx";
import type { Action } from "../state/action.ts";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { allocationHref, evaluationHref, jobHref, nodeHref, pageHref } from "../state/links.ts";
import { useLive, useRegionAttention } from "../state/live.ts";
import { Files } from "./files.tsx";

/** The list of a region shows only this many of its newest allocations. */
const LISTED_MAX = 10_000;

const loadTerminal = () => import("./terminal.tsx").then(({ TerminalPanel }) => TerminalPanel);

export function AllocationsPage() {
  const [namespace] = useParameter("namespace");
  const query = { namespace: namespace || "*", task_states: false, reverse: true, per_page: LISTED_MAX };
  const live = useLive("allocations.list", AllocListStub, { query });
  const summary =
    live.rows.length === LISTED_MAX &&
    `These are the newest ${numberText(LISTED_MAX)}. The pages of jobs and nodes list all of theirs, and the search finds any by its ID.`;
  return (
    <Page title="Allocations" summary={summary} actions={<RegionChoice />}>
      <Allocations live={live} />
    </Page>
  );
}

export function AllocationPage({ id, tab }: { readonly id: string; readonly tab: string }) {
  const [{ session }, region, attention] = [useApp(), useRegion(), useRegionAttention()];
  const live = useLive("allocation.read", Allocation, { params: { id } });
  const [allocation] = live.rows;
  const namespace = allocation?.namespace;
  const isLive = allocation !== undefined && !hasEnded(allocation.clientStatus);
  const tabs = [
    ["", "Overview"],
    session.may("client.logs.pages", namespace) && (["logs", "Logs"] as const),
    session.may("files.list", namespace) && (["files", "Files"] as const),
    session.may("allocation.exec", namespace) && (["terminal", "Terminal"] as const),
  ] as const;
  const crumbs = (
    <>
      <a href={pageHref("jobs")}>Jobs</a>
      {allocation && (
        <a href={jobHref({ namespace: allocation.namespace, id: allocation.jobId }, region)}>{allocation.jobId}</a>
      )}
      <span>Allocation {shortId(id)}</span>
    </>
  );
  const missing = (
    <>
      <Panel>
        <Empty
          icon="grid"
          title="This region has no such allocation."
          advice="Allocations are collected some time after they have ended."
        />
      </Panel>
      <KeptRecord id={id} />
    </>
  );
  return (
    <Page
      title={allocation?.name ?? `Allocation ${shortId(id)}`}
      crumbs={crumbs}
      status={allocation && <Status word={allocationStatus(allocation)} isPill />}
      actions={isLive && <Actions of={[restartAllocation(allocation, region), stopAllocation(allocation, region)]} />}
    >
      <RegionNotices regions={attention && attention.status !== "current" ? [attention] : live.regions} />
      <Loaded live={live} empty={missing}>
        {(found) => (
          <>
            <Tabs tabs={tabs} current={tab} hrefOf={(each) => allocationHref(id, region, each)} />
            {tab === "logs" && <Logs namespace={found.namespace} allocations={[found]} />}
            {(tab === "files" || tab === "fs") && <Files allocation={found} />}
            {tab === "terminal" && <Lazy load={loadTerminal} props={{ allocation: found }} />}
            {tab === "" && <Summary allocation={found} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface Props {
  readonly allocation: Allocation;
}

function Summary({ allocation }: Props) {
  const [reason, tone] = [allocationReason(allocation), toneOf(allocationStatus(allocation))];
  const states = Object.entries(allocation.taskStates ?? {});
  const moments = states.flatMap(([task, { events }]) =>
    (events ?? []).map((event) => ({
      timeMs: event.timeMs,
      tone: toneOfEvent(event),
      title: (
        <>
          {event.type} <Tag>{states.length > 1 && task}</Tag>
        </>
      ),
      detail: event.displayMessage,
    })),
  );
  return (
    <>
      {reason && (
        <Notice tone={tone}>
          <p>{sentence(reason)}</p>
        </Notice>
      )}
      <div class="columns">
        <div class="stack">
          <Tasks allocation={allocation} />
          {allocation.clientStatus === "failed" && <KeptRecord id={allocation.id} showsEvents={false} />}
          {allocation.clientStatus === "running" && <Checks allocation={allocation} />}
          {moments.length > 0 && (
            <Panel title="Events">
              <Moments of={moments} />
            </Panel>
          )}
        </div>
        <About allocation={allocation} />
      </div>
    </>
  );
}

function toneOfEvent({ type, failsTask, exitCode }: TaskEvent): Tone | undefined {
  if (failsTask || exitCode !== 0 || /fail|Unhealthy/i.test(type)) return "bad";
  return type === "Started" ? "good" : type === "Restarting" ? "warn" : undefined;
}

function Tasks({ allocation }: Props) {
  const region = useRegion();
  const { job, taskGroup, taskStates, allocatedResources } = allocation;
  const stateOf = (name: string): TaskState | undefined => ownMember(taskStates ?? {}, name);
  const statusOf = (state: TaskState | undefined): string =>
    state?.failed ? "failed" : state?.state === "dead" ? "ended" : (state?.state ?? "pending");
  const reservedBy = (name: string): string => {
    const given = ownMember(allocatedResources?.tasks ?? {}, name);
    const devices = (given?.devices ?? []).map((device) => `${device.deviceIds?.length} × ${device.name}`);
    return given
      ? [megahertzText(given.cpu.cpuShares), mebibytesText(given.memory.memoryMb), ...devices].join(", ")
      : "";
  };
  return (
    <Panel title="Tasks">
      <Table
        label="Tasks"
        rows={job?.taskGroups?.find(({ name }) => name === taskGroup)?.tasks ?? []}
        keyOf={({ name }) => name}
        columns={[
          {
            title: "Task",
            cell: ({ name, driver }) => (
              <>
                <span class="name">{name}</span> <Tag>{driver}</Tag>
              </>
            ),
          },
          { title: "Status", width: 12, cell: ({ name }) => <Status word={statusOf(stateOf(name))} /> },
          { title: "Reserved", cell: ({ name }) => reservedBy(name) },
          { title: "Restarts", width: 8, cell: ({ name }) => stateOf(name)?.restarts },
          {
            title: "Actions",
            width: 9,
            isRight: true,
            cell: ({ name }) => (
              <Actions of={[stateOf(name)?.state === "running" && restartAllocation(allocation, region, name)]} />
            ),
          },
        ]}
      />
    </Panel>
  );
}

/** Only the node knows the results of checks, so they are also read at an interval until the allocation ends. */
function Checks({ allocation: { id, job, taskGroup, modifyIndex } }: Props) {
  const group = job?.taskGroups?.find(({ name }) => name === taskGroup);
  const services = [...(group?.services ?? []), ...(group?.tasks ?? []).flatMap((task) => task.services ?? [])];
  const isSkipped = !services.some(({ provider, checks }) => provider === "nomad" && checks?.length);
  const { rows } = useLive("allocation.checks", CheckResult, {
    params: { id },
    mode: "periodic",
    revision: modifyIndex,
    isMap: true,
    isSkipped,
  });
  return rows.length === 0 ? null : (
    <Panel title="Checks">
      <Table
        label="Checks"
        rows={rows}
        keyOf={(check) => check.id}
        columns={[
          {
            title: "Check",
            cell: ({ service, check }) => (
              <>
                {check} <Tag>{service}</Tag>
              </>
            ),
          },
          { title: "Status", width: 12, cell: ({ status }) => <Status word={status} /> },
          { title: "Output", cell: ({ output }) => <span class="muted">{output}</span> },
        ]}
      />
    </Panel>
  );
}

function About({ allocation }: Props) {
  const [region, { id, job, nodeId, nodeName, evalId, deploymentStatus, allocatedResources }] = [
    useRegion(),
    allocation,
  ];
  const other = (otherId: string) => otherId && <IdLink id={otherId} href={allocationHref(otherId, region)} />;
  return (
    <Panel title="About">
      <Facts
        of={[
          ["ID", <code>{id}</code>],
          [
            "Version",
            <>
              {job?.version} <Tag>{deploymentStatus?.canary && "canary"}</Tag>
            </>,
          ],
          ["Node", <a href={nodeHref(nodeId, region)}>{nodeName}</a>],
          ["Created", <Ago timeMs={allocation.createTimeMs} />],
          ["Evaluation", <IdLink id={evalId} href={evaluationHref(evalId, region)} />],
          ["Replaces", other(allocation.previousAllocation)],
          ["Replaced by", other(allocation.nextAllocation)],
          ...(allocatedResources?.shared.ports ?? []).map(
            ({ label, hostIp, value }) => [`Port ${label}`, <code>{addressText(hostIp, value)}</code>] as const,
          ),
        ]}
      />
    </Panel>
  );
}

function restartAllocation({ id, namespace }: Allocation, region: string, task = ""): Action {
  return {
    label: "Restart",
    title: task ? `Restart task ${task}` : `Restart allocation ${shortId(id)}`,
    endpoint: "allocation.restart",
    region,
    namespace,
    effect: () =>
      `${task ? "The task stops and starts" : "The running tasks stop and start"} again on the same node. The files stay.`,
    command: () => ["alloc restart", [task && `-task=${task}`], id],
    run: (_values, call) => call({ params: { id }, body: { TaskName: task } }),
    done: `${task ? `Task ${task}` : "The allocation"} has been restarted.`,
  };
}

function stopAllocation({ id, namespace }: Allocation, region: string): Action {
  return {
    label: "Stop",
    title: `Stop allocation ${shortId(id)}`,
    endpoint: "allocation.stop",
    region,
    namespace,
    emphasis: "danger",
    effect: () => "The allocation stops, and the scheduler replaces it with a new one, possibly on another node.",
    command: () => ["alloc stop", [], id],
    run: (_values, call) => call({ params: { id } }),
    done: "The allocation is being replaced.",
  };
}
