import type { Allocation, Node } from "#core/model";
import { groupOf, groupUsage } from "#core/store";
import { type LabelsOf, type Reading, reading } from "#core/telemetry";
import type { ClientNode } from "#client/node";
import { nodeLabels } from "./labels.ts";

/** Counts the allocations and tasks of a node, and the resources that they hold. */
export function* allocationGauges(client: ClientNode, migrating: number): Generator<Reading | undefined> {
  const labels = nodeLabels(client);
  const allocations = { pending: 0, running: 0, terminal: 0 };
  const tasks = { pending: 0, running: 0, dead: 0 };
  const live: Allocation[] = [];
  for (const { report, isDone } of client.allocations.all) {
    const { allocation, status, taskStates } = report;
    allocations[isDone ? "terminal" : status.status === "pending" ? "pending" : "running"]++;
    for (const { state } of Object.values(taskStates)) tasks[state as keyof typeof tasks]++;
    if (!isDone) live.push(allocation);
    yield;
  }
  for (const name of ["pending", "running", "terminal"] as const)
    yield reading(`nomad.client.allocations.${name}`, allocations[name], labels);
  yield reading("nomad.client.allocations.blocked", client.allocations.waitingCount, labels);
  yield reading("nomad.client.allocations.migrating", migrating, labels);
  for (const name of ["pending", "running", "dead"] as const)
    yield reading(`nomad.client.tasks.${name}`, tasks[name], labels);
  yield* resourceGauges(client.node, live, labels);
}

function* resourceGauges(
  { nodeResources: total, reservedResources: reserved }: Node,
  live: readonly Allocation[],
  labels: LabelsOf<"nomad.client.allocated.cpu">,
): Generator<Reading | undefined> {
  const used = { cpu: 0, memory: 0, disk: 0, memoryAbove: 0, mbits: 0 };
  for (const { job, taskGroup, allocatedResources: granted } of live) {
    const group = job && groupOf(job, taskGroup);
    if (!group) continue;
    // The peak is less than the sum over all tasks if some of them never run at the same time.
    const peak = groupUsage(group);
    used.cpu += peak.cpuMhz;
    used.memory += peak.memoryMib;
    used.disk += peak.diskMib;
    for (const { cpu, memory } of Object.values(granted?.tasks ?? {})) {
      if (cpu.reservedCores?.length) used.cpu += cpu.cpuShares;
      used.memoryAbove += Math.max(0, memory.memoryMaxMb - memory.memoryMb);
    }
    for (const { mBits } of group.networks ?? []) used.mbits += mBits;
    yield;
  }
  const usable = {
    cpu: (total?.cpu.cpuShares ?? 0) - (reserved?.cpu.cpuShares ?? 0),
    memory: (total?.memory.memoryMb ?? 0) - (reserved?.memory.memoryMb ?? 0),
    disk: (total?.disk.diskMb ?? 0) - (reserved?.disk.diskMb ?? 0),
  };
  for (const name of ["cpu", "memory", "disk"] as const) {
    yield reading(`nomad.client.allocated.${name}`, used[name], labels);
    yield reading(`nomad.client.unallocated.${name}`, usable[name] - used[name], labels);
  }
  yield reading("nomad.client.allocated.max_memory", used.memory + used.memoryAbove, labels);
  const devices = (total?.networks ?? []).filter(({ device }) => device !== "");
  for (const [device, mBits] of new Map(devices.map((network) => [network.device, network.mBits])))
    yield reading("nomad.client.unallocated.network", mBits - used.mbits, { ...labels, device });
}
