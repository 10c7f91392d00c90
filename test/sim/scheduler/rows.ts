/** Translates the nodes and jobs of the model into those of the API. */
import {
  type Constraint,
  type Job,
  NetworkResource,
  type Node,
  type NodeDeviceResource,
  NodeReservedResources,
  NodeResources,
  Port,
  ReschedulePolicy,
  Resources,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import {
  type Condition,
  CORES,
  DYNAMIC_PORTS,
  GPU_MEMORY_MIB,
  type ModelGroup,
  type ModelJob,
  type ModelNode,
  type ModelTask,
  type Property,
  type PlacementRules,
} from "./region.ts";

const atOnce = empty(ReschedulePolicy, { unlimited: true, delayNs: 0, delayFunction: "constant" });
const hostNetwork = empty(NetworkResource, { mode: "host", device: "lo", ip: "127.0.0.1" });

export function nodeRow(node: ModelNode): Node {
  const driver = {
    attributes: null,
    detected: true,
    healthy: node.hasDriver,
    healthDescription: "",
    updateTimeMs: 0,
    taskSchema: "",
  };
  return sampleNode(node.number, {
    name: node.name,
    datacenter: node.datacenter,
    nodePool: node.pool,
    status: node.isUp ? "ready" : "down",
    meta: node.rack === undefined ? null : { rack: node.rack },
    drivers: { raw_exec: driver },
    nodeResources: empty(NodeResources, {
      cpu: { cpuShares: node.cpu, totalCpuCores: CORES.length, reservableCpuCores: CORES },
      memory: { memoryMb: node.memory },
      disk: { diskMb: node.disk },
      devices: deviceRows(node),
      networks: [hostNetwork],
      minDynamicPort: Math.min(...DYNAMIC_PORTS),
      maxDynamicPort: Math.max(...DYNAMIC_PORTS),
    }),
    reservedResources: empty(NodeReservedResources, { networks: { reservedHostPorts: `${node.reservedPort ?? ""}` } }),
  });
}

function deviceRows({ gpus }: ModelNode): NodeDeviceResource[] {
  return Object.entries(GPU_MEMORY_MIB).map(([name, memoryMib]) => ({
    vendor: "acme",
    type: "gpu",
    name,
    attributes: { memory: { Int: memoryMib, Unit: "MiB" } },
    instances: gpus
      .filter(({ model }) => model === name)
      .map(({ id, isHealthy }) => ({ id, healthy: isHealthy, healthDescription: "", locality: null })),
  }));
}

/** Translates a job. A new `description` makes it a new version even if nothing else has changed. */
export function jobRow(
  { id, type, priority, datacenters, pool, rules, groups, isStopped }: ModelJob,
  description: string,
): Job {
  const taskGroups = groups.map(groupRow);
  return sampleJob({
    id,
    ui: { description, links: null },
    type,
    priority,
    datacenters,
    nodePool: pool,
    stop: isStopped,
    taskGroups,
    ...ruleRows(rules),
  });
}

function groupRow({ name, count, task, rules, reschedules }: ModelGroup): TaskGroup {
  return sampleGroup({
    name,
    count,
    tasks: [sampleTask({ resources: resourcesRow(task) })],
    ephemeralDisk: { sizeMb: task.disk, sticky: false, migrate: false },
    networks: networkRows(task),
    reschedulePolicy: reschedules ? atOnce : null,
    ...ruleRows(rules),
  });
}

function resourcesRow({ cpu, cores, memory, gpus, gpuMemoryGib }: ModelTask): Resources {
  const constraints = [{ lTarget: "${device.attr.memory}", operand: ">=", rTarget: `${gpuMemoryGib} GiB` }];
  const devices = gpus === 0 ? null : [{ name: "gpu", count: gpus, constraints, affinities: null }];
  return empty(Resources, { cpu, cores, memoryMb: memory, devices });
}

function networkRows({ staticPort, dynamicPorts: length }: ModelTask): TaskGroup["networks"] {
  if (staticPort === undefined && length === 0) return null;
  const reservedPorts = staticPort === undefined ? null : [empty(Port, { label: "static", value: staticPort })];
  const dynamicPorts = Array.from({ length }, (_, at) => empty(Port, { label: `dynamic${at}` }));
  return [empty(NetworkResource, { reservedPorts, dynamicPorts })];
}

function ruleRows(rules: PlacementRules): Pick<Job, "constraints" | "affinities" | "spreads"> {
  const constraints = rules.constraints.map(constraintRow);
  if (rules.distinctHosts) constraints.push({ lTarget: "", operand: "distinct_hosts", rTarget: "true" });
  if (rules.distinctProperty) {
    const { property, limit } = rules.distinctProperty;
    constraints.push({ lTarget: targetOf(property), operand: "distinct_property", rTarget: `${limit}` });
  }
  return {
    constraints,
    affinities: rules.affinities.map((each) => ({ ...constraintRow(each), weight: each.weight })),
    spreads: rules.spreads.map(({ property, weight, targets }) => ({
      attribute: targetOf(property),
      weight,
      spreadTarget: targets,
    })),
  };
}

function constraintRow({ property, operand, value }: Condition): Constraint {
  return { lTarget: targetOf(property), operand, rTarget: value };
}

function targetOf(property: Property): string {
  if (property === "rack") return "${meta.rack}";
  return property === "name" ? "${node.unique.name}" : "${node.datacenter}";
}
