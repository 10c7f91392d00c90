import { type Allocation, Node, type Outage, outagesOf, usedClusters } from "#core/model";
import type { Context } from "#cli/shell";

/**
 * Returns the outages of Consul and Vault that affect an allocation. The result is empty for a user who may not read
 * nodes; such a user still sees outages in the task events.
 */
export async function readOutages({ api }: Context, alloc: Allocation): Promise<Outage[]> {
  const group = alloc.job?.taskGroups?.find(({ name }) => name === alloc.taskGroup);
  if (!group || !["pending", "running"].includes(alloc.clientStatus)) return [];
  const { consul, vault } = usedClusters(group);
  if (consul.length + vault.length === 0) return [];
  const node = await api.read("node.read", Node, { params: { id: alloc.nodeId } });
  const isUsed = ({ system, cluster }: Outage): boolean => (system === "consul" ? consul : vault).includes(cluster);
  return node.ok ? outagesOf(node.value).filter(isUsed) : [];
}
