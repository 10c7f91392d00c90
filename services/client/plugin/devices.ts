import { isDeepStrictEqual } from "node:util";
import { durationFromMs, type Timestamp, timestampMs } from "@bufbuild/protobuf/wkt";
import { err, ok, type Result } from "#core/base";
import { deviceModelName, nodeDeviceLimits, type NodeDeviceResource } from "#core/model";
import type { DeviceGroupStats, DeviceSource, Reservation } from "#client/device";
import { type DeviceGroup, DevicePlugin, type StatsResponse } from "#plugin-protocol/device";
import type { StatObject, StatValue } from "#plugin-protocol/structs";
import { jsonValue, mapAttributes, typedAttribute } from "./attributes.ts";
import { type Channel, clipped } from "./channel.ts";
import { firstReport, type Plugin, type PluginRole } from "./plugin.ts";

const MEASURE_EVERY_MS = 1_000;
const CONNECT_MS = 30_000;
const RESERVE_MS = 120_000;

/** The devices of one plugin. */
export class PluginDevices implements DeviceSource, PluginRole {
  groups: readonly NodeDeviceResource[] = [];
  stats: readonly DeviceGroupStats[] = [];
  onChange = (): void => undefined;
  readonly #plugin: Plugin;
  #problem = "";

  constructor(plugin: Plugin) {
    this.#plugin = plugin;
  }

  async prepare(channel: Channel): Promise<Result<void>> {
    const request = { collectionInterval: durationFromMs(MEASURE_EVERY_MS) };
    void channel.follow(DevicePlugin.method.stats, request, (message) => {
      this.stats = message.ok ? statsOf(message.value) : [];
    });
    await firstReport(this.#plugin, (reported) =>
      channel.follow(DevicePlugin.method.fingerprint, {}, (message) => {
        if (message.ok) this.#found(message.value.deviceGroup);
        else this.#fail(`the plugin cannot examine its devices: ${message.failure.message}`);
        reported();
      }),
    );
    return ok(undefined);
  }

  lost(): void {
    this.stats = [];
    this.#markUnhealthy(this.#plugin.trouble);
  }

  async reserve(ids: readonly string[], signal: AbortSignal): Promise<Result<Reservation>> {
    const channel = await this.#plugin.connected(CONNECT_MS, signal);
    if (channel === undefined) return err("unavailable", this.#plugin.trouble);
    const limits = { timeoutMs: RESERVE_MS, signal };
    const answer = await channel.call(DevicePlugin.method.reserve, { deviceIds: [...ids] }, limits);
    if (!answer.ok) return answer;
    const { envs = {}, mounts = [], devices = [] } = answer.value.containerRes ?? {};
    return ok({
      env: envs,
      mounts: mounts.map((mount) => ({ ...pathsOf(mount), isReadOnly: mount.readOnly, propagation: "private" })),
      devices: devices.map((device) => ({ ...pathsOf(device), permissions: device.permissions || "rwm" })),
    });
  }

  #found(groups: readonly DeviceGroup[]): void {
    const present = groups.filter(({ devices }) => devices.length > 0);
    if (present.reduce((count, { devices }) => count + devices.length, 0) > nodeDeviceLimits.instances)
      return this.#fail(`the plugin reports more than ${nodeDeviceLimits.instances} devices`);
    this.#problem = "";
    this.#replace(
      present.map(groupOf).sort((left, right) => (deviceModelName(left) < deviceModelName(right) ? -1 : 1)),
    );
  }

  #fail(problem: string): void {
    if (problem !== this.#problem) this.#plugin.context.logger.log("warn", problem);
    this.#problem = problem;
    this.#markUnhealthy(problem);
  }

  /** The devices stay in the node's record, because tasks still use them. No new task gets one. */
  #markUnhealthy(healthDescription: string): void {
    this.#replace(
      this.groups.map((group) => ({
        ...group,
        instances: (group.instances ?? []).map((device) => ({ ...device, healthy: false, healthDescription })),
      })),
    );
  }

  #replace(groups: readonly NodeDeviceResource[]): void {
    if (isDeepStrictEqual(groups, this.groups)) return;
    this.groups = groups;
    this.onChange();
  }
}

function pathsOf({ hostPath, taskPath }: { readonly hostPath: string; readonly taskPath: string }) {
  return { hostPath, taskPath: taskPath || hostPath };
}

function groupOf({ vendor, deviceType, deviceName, devices, attributes }: DeviceGroup): NodeDeviceResource {
  const unique = [...new Map(devices.map((device) => [device.id, device])).values()];
  return {
    vendor: clipped(vendor),
    type: clipped(deviceType),
    name: clipped(deviceName),
    instances: unique
      .sort((left, right) => (left.id < right.id ? -1 : 1))
      .map(({ id, healthy, healthDescription, hwLocality }) => ({
        id: clipped(id),
        healthy,
        healthDescription: clipped(healthDescription),
        locality: hwLocality ? { pciBusId: clipped(hwLocality.pciBusId) } : null,
      })),
    attributes: mapAttributes(attributes, typedAttribute),
  };
}

function statsOf({ groups }: StatsResponse): DeviceGroupStats[] {
  return groups.map(({ vendor, type, name, instanceStats }) => ({
    Vendor: vendor,
    Type: type,
    Name: name,
    InstanceStats: mapValues(instanceStats, ({ summary, stats, timestamp }) => ({
      Summary: summary ? statValue(summary) : null,
      Stats: stats ? statObject(stats) : null,
      Timestamp: timeText(timestamp),
    })),
  }));
}

function statObject({ nested, attributes }: StatObject): object {
  return { Nested: mapValues(nested, statObject), Attributes: mapValues(attributes, statValue) };
}

function statValue(value: StatValue): object {
  const members = Object.entries({
    FloatNumeratorVal: value.floatNumeratorVal,
    FloatDenominatorVal: value.floatDenominatorVal,
    IntNumeratorVal: value.intNumeratorVal,
    IntDenominatorVal: value.intDenominatorVal,
    StringVal: value.stringVal,
    BoolVal: value.boolVal,
    Unit: value.unit || undefined,
    Desc: value.desc || undefined,
  });
  return Object.fromEntries(members.flatMap(([name, item]) => (item === undefined ? [] : [[name, jsonValue(item)]])));
}

/** `toJSON` returns null for a time that is out of range, where `toISOString` would throw. */
function timeText(timestamp: Timestamp | undefined): string | null {
  return timestamp ? new Date(timestampMs(timestamp)).toJSON() : null;
}

function mapValues<T>(record: Readonly<Record<string, T>>, convert: (value: T) => object): Record<string, object> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(value)]));
}
