import { type NodeReport, TaskState } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import type { Store } from "#core/store";

/** Creates the report of a running allocation whose tasks have changed. It leaves the health as it is. */
export function taskReport(
  { allocations, nodes }: Store,
  slot: number,
  states: Readonly<Record<string, Partial<TaskState>>>,
): NodeReport {
  const taskStates = Object.fromEntries(Object.entries(states).map(([name, state]) => [name, empty(TaskState, state)]));
  const known = { clientDescription: "", deploymentStatus: null, networkStatus: null };
  const report = packReport({ id: allocations.idAt(slot), clientStatus: "running", taskStates, ...known });
  return { nodeId: nodes.idAt(allocations.columns.node.get(slot)), reports: [report] };
}
