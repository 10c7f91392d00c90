import type { Allocation, Node } from "#core/model";
import { jobLabels, type LabelsOf, type Telemetry } from "#core/telemetry";
import type { ClientNode } from "#client/node";

/** The maximum number of `meta` keys that become labels of one task. */
const META_LABELS_MAX = 32;

export function placeLabels({ datacenter, nodeClass, nodePool, id }: Node) {
  return { datacenter, node_class: nodeClass || "none", node_pool: nodePool, node_id: id };
}

export function nodeLabels({ node, isReady }: ClientNode): LabelsOf<"nomad.client.uptime"> {
  return { ...placeLabels(node), node_status: isReady ? "ready" : "initializing" };
}

export function taskLabels(
  allocation: Allocation,
  task: string,
  settings: Telemetry["settings"],
): LabelsOf<"nomad.client.allocs.running"> {
  const { id, namespace, jobId, job, taskGroup } = allocation;
  return {
    ...(settings.include_alloc_metadata_in_metrics && metaLabels(allocation, task, settings)),
    ...jobLabels({ namespace, id: jobId, parentId: job?.parentId ?? "" }),
    task_group: taskGroup,
    alloc_id: id,
    task,
  };
}

function metaLabels({ job, taskGroup }: Allocation, taskName: string, settings: Telemetry["settings"]): object {
  const { allowed_metadata_keys_in_metrics: allowed = [] } = settings;
  const group = job?.taskGroups?.find(({ name }) => name === taskGroup);
  const task = group?.tasks?.find(({ name }) => name === taskName);
  const labels = Object.entries({ ...job?.meta, ...group?.meta, ...task?.meta })
    .filter(([key]) => allowed.length === 0 || allowed.includes(key))
    .map(([key, value]) => [key.replace(/\W/g, "_"), value] as const)
    // One invalid label would make Prometheus reject all metrics of the node.
    .filter(([name]) => /^[a-z]/i.test(name));
  return Object.fromEntries(labels.slice(0, META_LABELS_MAX));
}
