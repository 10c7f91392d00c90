import type { AllocMetric, Evaluation } from "#core/model";
import { Empty } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { timeColumn } from "../design/table.tsx";
import { counted, IdLink } from "../design/text.tsx";
import { useRegion } from "../state/app.ts";
import { evaluationHref, jobHref } from "../state/links.ts";
import type { Live } from "../state/store.ts";
import { List } from "./loaded.tsx";

function shortageOf({ dimensionExhausted, constraintFiltered, quotaExhausted }: AllocMetric): string {
  const reasons = [
    ...Object.entries(dimensionExhausted ?? {}).map(
      ([name, nodes]) => `${name} is exhausted on ${counted(nodes, "node")}`,
    ),
    ...Object.entries(constraintFiltered ?? {}).map(([name, nodes]) => `${name} excludes ${counted(nodes, "node")}`),
    ...(quotaExhausted ?? []).map((reason) => `quota: ${reason}`),
  ];
  return reasons.join(", ") || "no node is available";
}

export function evaluationReason({ failedTgAllocs, statusDescription, status, waitUntilMs }: Evaluation): string {
  const failures = Object.entries(failedTgAllocs ?? {}).map(
    ([group, metric]) => `No place for group ${group}: ${shortageOf(metric)}.`,
  );
  if (failures.length > 0 || status !== "pending") return failures.join(" ") || statusDescription;
  return waitUntilMs > 0
    ? `It is delayed until ${new Date(waitUntilMs).toLocaleTimeString()}.`
    : "It waits for a scheduler.";
}

export function Evaluations({ live }: { readonly live: Live<Evaluation> }) {
  const region = useRegion();
  return (
    <List
      label="Evaluations"
      live={live}
      rows={live.rows}
      keyOf={({ id }) => id}
      empty={
        <Empty
          icon="list"
          title="There are no evaluations."
          advice="Every change to a job or a node creates one. Old ones are collected."
        />
      }
      columns={[
        {
          title: "ID",
          width: 11,
          value: ({ id }) => id,
          cell: ({ id }) => <IdLink id={id} href={evaluationHref(id, region)} />,
        },
        {
          title: "Job",
          width: 20,
          value: ({ jobId }) => jobId,
          cell: ({ namespace, jobId: id }) => (
            <a class="name" href={jobHref({ namespace, id }, region)}>
              {id}
            </a>
          ),
        },
        { title: "Trigger", width: 20, value: ({ triggeredBy }) => triggeredBy },
        { title: "Status", width: 13, value: ({ status }) => status, cell: ({ status }) => <Status word={status} /> },
        {
          title: "Reason",
          value: evaluationReason,
          cell: (row) => (
            <span class="muted" title={evaluationReason(row)}>
              {evaluationReason(row)}
            </span>
          ),
        },
        timeColumn<Evaluation>("Created", ({ createTimeMs }) => createTimeMs),
      ]}
    />
  );
}
