import { empty } from "#core/schema";
import type { AllocationPlacement, TaskCores, TaskDevices } from "./allocation-parts.ts";
import type { AllocatedPortMapping, AllocatedResources } from "./allocated.ts";
import type { TaskGroup } from "./group.ts";
import type { NetworkResource } from "./network.ts";
import { Resources } from "./resources.ts";
import type { Task } from "./task.ts";

export interface SharedNetworks {
  readonly networks: readonly NetworkResource[] | null;
  readonly ports: readonly AllocatedPortMapping[] | null;
}

/** Returns the resources that an allocation of the group gets: CPU, cores, memory, devices, disk, networks and ports. */
export function allocatedResources(
  group: TaskGroup,
  {
    networks = null,
    ports = null,
    taskCores,
    taskDevices,
    ignoresMemoryMax = false,
  }: Partial<AllocationPlacement> = {},
): AllocatedResources {
  const tasks = group.tasks ?? [];
  return {
    tasks: Object.fromEntries(
      tasks.map((task) => [
        task.name,
        ofTask(
          task,
          taskCores?.find((each) => each.task === task.name),
          taskDevices?.filter((each) => each.task === task.name),
          ignoresMemoryMax,
        ),
      ]),
    ),
    // Nomad's API includes every task here. A task without a lifecycle block is null.
    taskLifecycles: Object.fromEntries(tasks.map((task) => [task.name, task.lifecycle])),
    shared: { networks, diskMb: group.ephemeralDisk?.sizeMb ?? 0, ports },
  };
}

function ofTask(
  { resources }: Task,
  cores: TaskCores | undefined,
  devices: readonly TaskDevices[] | undefined,
  ignoresMemoryMax: boolean,
): NonNullable<AllocatedResources["tasks"]>[string] {
  return {
    cpu: { cpuShares: cores?.cpuMhz ?? resources?.cpu ?? 0, reservedCores: cores?.cores ?? null },
    memory: {
      memoryMb: (resources?.memoryMb ?? 0) + (resources?.secretsMb ?? 0),
      memoryMaxMb: ignoresMemoryMax ? 0 : (resources?.memoryMaxMb ?? 0),
    },
    networks: null,
    devices: devices?.length ? devices.map(({ device }) => device) : null,
  };
}

/** Returns the resources of a group in three older forms, which some clients of Nomad's API still read. */
export function legacyResources(group: TaskGroup): {
  readonly resources: Resources;
  readonly sharedResources: Resources;
  readonly taskResources: Readonly<Record<string, Resources>>;
} {
  const tasks = group.tasks ?? [];
  const diskMb = group.ephemeralDisk?.sizeMb ?? 0;
  const sum = (of: (resources: Resources) => number): number =>
    tasks.reduce((total, task) => total + (task.resources ? of(task.resources) : 0), 0);
  const resources = empty(Resources, {
    cpu: sum((each) => each.cpu),
    cores: sum((each) => each.cores),
    memoryMb: sum((each) => each.memoryMb),
    memoryMaxMb: sum((each) => each.memoryMaxMb || each.memoryMb),
    diskMb,
  });
  const ofTasks = tasks.map((task): [string, Resources] => [task.name, task.resources ?? empty(Resources)]);
  return { resources, sharedResources: empty(Resources, { diskMb }), taskResources: Object.fromEntries(ofTasks) };
}
