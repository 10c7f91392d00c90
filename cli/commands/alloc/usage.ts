import { type Allocation, AllocResourceUsage, type ResourceUsage } from "#core/model";
import { columns, deviceStatsParts, percentText, sizeText } from "#cli/render";
import type { Context } from "#cli/shell";

export type UsageByTask = ReadonlyMap<string, ResourceUsage | null>;

/**
 * Asks the node for the resource usage of an allocation's tasks. If that fails, it prints why and returns undefined.
 */
export async function readUsage(
  { api, io }: Context,
  { id, namespace, clientStatus }: Allocation,
): Promise<UsageByTask | undefined> {
  if (clientStatus === "unknown") return undefined;
  if (clientStatus !== "running") return new Map();
  const used = await api.read("allocation.stats", AllocResourceUsage, { params: { id }, query: { namespace } });
  if (used.ok) return new Map(Object.entries(used.value.tasks ?? {}).map(([name, task]) => [name, task.resourceUsage]));
  io.err(`Couldn't retrieve stats: ${used.failure.message}\n`);
  return undefined;
}

export function usageDetails({ memoryStats: memory, cpuStats: cpu, deviceStats }: ResourceUsage): string {
  const sizes = [memory?.rss, memory?.usage].map((bytes) => sizeText(bytes ?? 0));
  const shares = [cpu?.percent, cpu?.userMode, cpu?.systemMode].map((percent) => percentText(percent ?? 0));
  const memoryTable = columns([["RSS", "Usage"], sizes]);
  const cpuTable = columns([["Percent", "User Mode", "System Mode"], shares]);
  return [`Memory Stats\n${memoryTable}`, `CPU Stats\n${cpuTable}`, ...deviceStatsParts(deviceStats)].join("\n\n");
}
