import { HostStats, type Node } from "#core/model";
import { columns, deviceStatsParts, deviceSummaryParts, percentText, sizeText } from "#cli/render";
import type { Context } from "#cli/shell";

/**
 * Returns the sections of `node status` that show the machine's current resource usage. There are none if the client
 * does not answer.
 */
export async function hostUsage({ api, flags, io }: Context, node: Node): Promise<string[]> {
  if (node.status !== "ready") return [];
  const stats = await api.read("client.stats", HostStats, { query: { node_id: node.id } });
  if (!stats.ok) {
    io.err(`error fetching node stats: ${stats.failure.message}\n`);
    return [];
  }
  const summaries = [summary(stats.value, node), ...deviceSummaryParts(stats.value.deviceStats)];
  return flags.bool("stats") ? [...summaries, ...details(stats.value)] : summaries;
}

function summary({ cpuTicksConsumed, memory, allocDirStats: disk }: HostStats, { nodeResources }: Node): string {
  const row = [
    `${Math.floor(cpuTicksConsumed)}/${nodeResources?.cpu.cpuShares ?? 0} MHz`,
    memory ? `${sizeText(memory.used)}/${sizeText(memory.total)}` : "",
    disk ? `${sizeText(disk.used)}/${sizeText(disk.size)}` : "",
  ];
  return `Host Resource Utilization\n${columns([["CPU", "Memory", "Disk"], row])}`;
}

function details({ cpu, memory, diskStats, deviceStats }: HostStats): string[] {
  const cores = (cpu ?? []).map((core) => [core.cpu, ...[core.user, core.system, core.idle].map(percentText)]);
  const sizes = memory ? [[memory.total, memory.available, memory.used, memory.free].map(sizeText)] : [];
  const disks = (diskStats ?? []).map((disk) => [
    disk.device,
    disk.mountpoint,
    ...[disk.size, disk.used, disk.available].map(sizeText),
    ...[disk.usedPercent, disk.inodesUsedPercent].map(percentText),
  ]);
  const diskHeader = ["Device", "MountPoint", "Size", "Used", "Available", "Used Percent", "Inodes Percent"];
  return [
    `CPU Stats\n${columns([["CPU", "User", "System", "Idle"], ...cores])}`,
    `Memory Stats\n${columns([["Total", "Available", "Used", "Free"], ...sizes])}`,
    `Disk Stats\n${columns([diskHeader, ...disks])}`,
    ...deviceStatsParts(deviceStats),
  ];
}
