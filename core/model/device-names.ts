import { ExactNumber, ownMember } from "#core/base";
import type { TaskDevices } from "./allocation-parts.ts";

/**
 * The most that a node may report. The scheduler goes through all instances of a node for each `device` block and each
 * placement, without a pause.
 */
export const nodeDeviceLimits = { models: 64, instances: 1024 } as const;

/** The parts that identify a model of a device. */
interface DeviceModel {
  readonly vendor: string;
  readonly type: string;
  readonly name: string;
}

/** Names a model in the form `vendor/type/model`. */
export function deviceModelName({ vendor, type, name }: DeviceModel): string {
  return `${vendor}/${type}/${name}`;
}

/** Names an instance in the form `vendor/type/model[id]`. The name is unique on its node. */
export function deviceInstanceName(model: DeviceModel, id: string): string {
  return `${deviceModelName(model)}[${id}]`;
}

/** Returns the names of all instances that the tasks of an allocation have. */
export function taskDeviceNames(taskDevices: readonly TaskDevices[]): string[] {
  return taskDevices.flatMap(({ device }) => (device.deviceIds ?? []).map((id) => deviceInstanceName(device, id)));
}

/**
 * Returns an attribute of a device as a job would write it, such as `16 GiB`. In the API, an attribute is an object with
 * one of the members `Int`, `Float`, `String` and `Bool`, and perhaps a `Unit`. The result is undefined for anything else.
 */
export function deviceAttributeText(attribute: unknown): string | undefined {
  const value = deviceValueText(attribute, "Int", "Float", "String", "Bool");
  const unit = deviceValueText(attribute, "Unit");
  return value !== undefined && unit ? `${value} ${unit}` : value;
}

/** Returns the first of these members that is a number, a string or a boolean. Nodes may report values of any shape. */
export function deviceValueText(object: unknown, ...members: readonly string[]): string | undefined {
  if (typeof object !== "object" || object === null) return undefined;
  for (const member of members) {
    const value = ownMember(object as Readonly<Record<string, unknown>>, member);
    if (value instanceof ExactNumber) return value.literal;
    if (typeof value === "string" || typeof value === "number" || typeof value === "boolean") return String(value);
  }
  return undefined;
}
