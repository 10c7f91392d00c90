import type { AllocListStub } from "#core/model";
import { columns } from "./columns.ts";
import { idShower } from "./ids.ts";
import { type Located, regionCell, regionHeader } from "./regions.ts";
import { ago, timestamp } from "./times.ts";

type Row = Located &
  Pick<
    AllocListStub,
    "id" | "nodeId" | "taskGroup" | "jobVersion" | "desiredStatus" | "clientStatus" | "createTimeMs" | "modifyTimeMs"
  >;

/** Shows one line for each allocation. With `verbose`, ids and times are shown in full. */
export function allocationTable(allocs: readonly Row[], verbose: boolean, nowMs: number): string {
  const show = idShower(verbose);
  const time = verbose ? timestamp : (timeMs: number) => ago(timeMs, nowMs);
  const header = [
    ...regionHeader(allocs),
    "ID",
    "Node ID",
    "Task Group",
    "Version",
    "Desired",
    "Status",
    "Created",
    "Modified",
  ];
  const rows = allocs.map((a) => [
    ...regionCell(a),
    show(a.id),
    show(a.nodeId),
    a.taskGroup,
    a.jobVersion,
    a.desiredStatus,
    a.clientStatus,
    time(a.createTimeMs),
    time(a.modifyTimeMs),
  ]);
  return columns([header, ...rows]);
}
