import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { Allocation, type AllocListStub, failureText, hasEnded, isTaskPaused, lastTrouble } from "#core/model";
import { Empty, Tag } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { timeColumn } from "../design/table.tsx";
import { IdLink } from "../design/text.tsx";
import { useRegion } from "../state/app.ts";
import { allocationHref, jobHref, nodeHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";
import type { Live } from "../state/store.ts";
import { List } from "./loaded.tsx";

/** The fields that an allocation and its short form have in common. */
export type AllocationRow = Omit<AllocListStub, "jobType" | "jobVersion"> & { readonly jobVersion?: number };

export function allocationStatus({ clientStatus, desiredStatus, deploymentStatus, taskStates }: AllocationRow): string {
  if (hasEnded(clientStatus) || clientStatus === "unknown") return clientStatus;
  if (desiredStatus !== "run") return "stopping";
  if (deploymentStatus?.healthy === false) return "unhealthy";
  const states = Object.values(taskStates ?? {});
  if (states.some(isTaskPaused)) return "paused";
  return states.some(({ events }) => events?.at(-1)?.type === "Restarting") ? "restarting" : clientStatus;
}

/** Says why an allocation is not simply running. */
export function allocationReason(allocation: AllocationRow): string {
  const { taskStates, clientDescription, desiredDescription } = allocation;
  const status = allocationStatus(allocation);
  if (status === "running") return "";
  if (status === "complete" || status === "stopping") return desiredDescription || clientDescription;
  if (status === "lost" || status === "unknown") return desiredDescription || "Its node does not answer";
  const failure = status === "paused" ? undefined : lastTrouble(taskStates);
  if (failure) return failureText(failure);
  const events = Object.values(taskStates ?? {}).flatMap((state) => state.events ?? []);
  const latest = events.sort((left, right) => left.timeMs - right.timeMs).at(-1);
  return latest?.displayMessage || clientDescription || "Its node has not reported on it yet";
}

/** Puts the allocations that have not ended before the others, and newer ones before older ones. */
export function activeFirst(allocations: readonly AllocationRow[]): AllocationRow[] {
  const rank = ({ clientStatus }: AllocationRow): number => Number(hasEnded(clientStatus));
  return allocations.toSorted((left, right) => rank(left) - rank(right) || right.createIndex - left.createIndex);
}

function Reason({ row }: { readonly row: AllocationRow }) {
  const reason = allocationReason(row);
  return reason === "" ? null : (
    <span class="muted" title={reason}>
      {reason}
    </span>
  );
}

/** Long lists come without the events of tasks, so a visible row that has failed reads them itself. */
function ReadReason({ row }: { readonly row: AllocationRow }) {
  const [whole] = useLive("allocation.read", Allocation, { params: { id: row.id }, revision: row.modifyIndex }).rows;
  return <Reason row={whole ?? row} />;
}

function reasonCell(row: AllocationRow): ComponentChildren {
  const lacksEvents = row.taskStates === null && ["failed", "unhealthy"].includes(allocationStatus(row));
  return lacksEvents ? <ReadReason row={row} /> : <Reason row={row} />;
}

const NO_ALLOCATIONS = (
  <Empty
    icon="grid"
    title="There are no allocations."
    advice="An allocation appears when the scheduler places a group of a job on a node."
  />
);

interface AllocationsProps {
  readonly live: Live<AllocationRow>;
  /** The object whose allocations are listed needs no column. */
  readonly of?: "job" | "node";
  readonly tools?: ComponentChildren;
}

export function Allocations({ live, of, tools }: AllocationsProps) {
  const region = useRegion();
  const rows = useMemo(() => activeFirst(live.rows), [live]);
  const nameOf = ({ name, jobId }: AllocationRow): string => (of === "job" ? name.slice(jobId.length + 1) : name);
  return (
    <List
      label="Allocations"
      live={live}
      rows={rows}
      tools={tools}
      keyOf={({ id }) => id}
      empty={NO_ALLOCATIONS}
      columns={[
        {
          title: "ID",
          width: 11,
          alwaysFits: true,
          value: ({ id }) => id,
          cell: ({ id }) => <IdLink id={id} href={allocationHref(id, region)} />,
        },
        {
          title: "Name",
          width: of === "job" ? 20 : 28,
          value: (row) => `${nameOf(row)} ${row.namespace}`,
          cell: (row) => (
            <>
              {of === "job" ? (
                nameOf(row)
              ) : (
                <a class="name" href={jobHref({ namespace: row.namespace, id: row.jobId }, region)}>
                  {row.name}
                </a>
              )}{" "}
              <Tag>{row.deploymentStatus?.canary && "canary"}</Tag>
            </>
          ),
        },
        {
          title: "Status",
          width: 13,
          alwaysFits: true,
          value: allocationStatus,
          cell: (row) => <Status word={allocationStatus(row)} />,
        },
        { title: "Reason", cell: reasonCell },
        of !== "node" && { title: "Version", width: 7, alwaysFits: true, value: ({ jobVersion = 0 }) => jobVersion },
        of !== "node" && {
          title: "Node",
          width: 16,
          value: ({ nodeName }) => nodeName,
          cell: (row) => <a href={nodeHref(row.nodeId, region)}>{row.nodeName}</a>,
        },
        timeColumn<AllocationRow>("Changed", ({ modifyTimeMs }) => modifyTimeMs),
      ]}
    />
  );
}
