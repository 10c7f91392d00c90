import { err, type Logger, ok, type Result } from "#core/base";
import {
  type AllocatedDeviceResource,
  type Allocation,
  type AllocResourceUsage,
  deviceModelName,
  type Node,
  nodeDeviceLimits,
  type NodeDeviceResource,
  type ResourceUsage,
} from "#core/model";
import type { TaskDevice, TaskMount } from "#client/driver/contract";

/** Contains everything that a task needs in order to use its devices. */
export interface Reservation {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly TaskMount[];
  readonly devices: readonly TaskDevice[];
}

/** The measurements of a group of devices, in the form of the API. */
export interface DeviceGroupStats {
  readonly Vendor: string;
  readonly Type: string;
  readonly Name: string;
  readonly InstanceStats: Readonly<Record<string, unknown>>;
}

/** Finds and prepares devices of some kind. */
export interface DeviceSource {
  readonly groups: readonly NodeDeviceResource[];
  readonly stats: readonly DeviceGroupStats[];
  /** Called when `groups` has changed. */
  onChange: () => void;
  reserve(ids: readonly string[], signal: AbortSignal): Promise<Result<Reservation>>;
}

/** Combines the devices of all sources. If several sources report the same group, the first one counts. */
export class NodeDevices {
  readonly #sources: readonly DeviceSource[];
  readonly #logger: Logger;
  #hasWarned = false;

  constructor(sources: readonly DeviceSource[], logger: Logger) {
    this.#sources = sources;
    this.#logger = logger;
  }

  watch(changed: () => void): void {
    for (const source of this.#sources) source.onChange = changed;
  }

  describe(node: Node): Node {
    if (node.nodeResources === null) return node;
    const all = this.#sources.flatMap(({ groups }) => groups);
    const devices = this.#withinLimits(
      all.filter((group) => all.find((first) => deviceModelName(first) === deviceModelName(group)) === group),
    );
    return { ...node, nodeResources: { ...node.nodeResources, devices: devices.length > 0 ? devices : null } };
  }

  /** Leaves out the last models if there are too many devices, because the servers would refuse the whole node. */
  #withinLimits(groups: readonly NodeDeviceResource[]): NodeDeviceResource[] {
    const { models, instances } = nodeDeviceLimits;
    let count = 0;
    const kept = groups.slice(0, models).filter((group) => (count += group.instances?.length ?? 0) <= instances);
    const left = groups[kept.length];
    if (left && !this.#hasWarned)
      this.#logger.log("warn", `the device ${deviceModelName(left)} and those after it are not offered to jobs`, {
        hint: `a node may have ${models} models and ${instances} instances; configure its plugins to report fewer`,
      });
    this.#hasWarned = left !== undefined;
    return kept;
  }

  /** Prepares the devices that the scheduler has given to a task. */
  async reserve(allocated: readonly AllocatedDeviceResource[], signal: AbortSignal): Promise<Result<Reservation>> {
    const parts: Reservation[] = [];
    for (const [source, groups] of this.#bySource(allocated)) {
      const names = groups.map(deviceModelName).join(", ");
      if (source === undefined)
        return err("unavailable", `this node no longer has the device ${names}`, {
          hint: "look for errors of its plugin in the log of the agent",
        });
      // A source is asked once for all its devices, because it lists them in a single variable.
      const ids = groups.flatMap(({ deviceIds }) => deviceIds ?? []);
      const part = await source.reserve(ids, signal);
      if (!part.ok) return err(part.failure.code, `cannot reserve the device ${names}: ${part.failure.message}`);
      parts.push(part.value);
    }
    return ok({
      env: Object.fromEntries(parts.flatMap(({ env }) => Object.entries(env))),
      mounts: parts.flatMap(({ mounts }) => mounts),
      devices: parts.flatMap(({ devices }) => devices),
    });
  }

  /** The latest measurements of all devices. It is null on a node without device sources. */
  get stats(): readonly DeviceGroupStats[] | null {
    return this.#sources.length === 0 ? null : this.#sources.flatMap(({ stats }) => stats);
  }

  /** Adds the measurements of an allocation's own devices to its usage. */
  withStats(usage: AllocResourceUsage, allocation: Allocation): AllocResourceUsage {
    const tasks = Object.entries(usage.tasks ?? {});
    const added = (used: ResourceUsage | null, names: readonly string[]): ResourceUsage | null =>
      used && { ...used, deviceStats: this.#statsOf(names.flatMap((name) => devicesOf(allocation, name))) };
    return {
      ...usage,
      resourceUsage: added(usage.resourceUsage, Object.keys(usage.tasks ?? {})),
      tasks: Object.fromEntries(
        tasks.map(([name, task]) => [name, { ...task, resourceUsage: added(task.resourceUsage, [name]) }]),
      ),
    };
  }

  #statsOf(allocated: readonly AllocatedDeviceResource[]): DeviceGroupStats[] {
    return (this.stats ?? []).flatMap((group) => {
      const name = deviceModelName({ vendor: group.Vendor, type: group.Type, name: group.Name });
      const ids = new Set(allocated.flatMap((each) => (deviceModelName(each) === name ? (each.deviceIds ?? []) : [])));
      const own = Object.entries(group.InstanceStats).filter(([id]) => ids.has(id));
      return own.length === 0 ? [] : [{ ...group, InstanceStats: Object.fromEntries(own) }];
    });
  }

  #bySource(allocated: readonly AllocatedDeviceResource[]): Map<DeviceSource | undefined, AllocatedDeviceResource[]> {
    const bySource = new Map<DeviceSource | undefined, AllocatedDeviceResource[]>();
    for (const wanted of allocated) {
      const source = this.#sources.find(({ groups }) =>
        groups.some((group) => deviceModelName(group) === deviceModelName(wanted)),
      );
      bySource.set(source, [...(bySource.get(source) ?? []), wanted]);
    }
    return bySource;
  }
}

export function devicesOf({ allocatedResources }: Allocation, task: string): readonly AllocatedDeviceResource[] {
  return allocatedResources?.tasks?.[task]?.devices ?? [];
}
