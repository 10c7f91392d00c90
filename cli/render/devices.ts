import { ownMember } from "#core/base";
import {
  type AllocatedTaskResources,
  type Allocation,
  deviceAttributeText,
  deviceInstanceName,
  deviceModelName,
  deviceValueText,
  type Node,
  type NodeDeviceResource,
} from "#core/model";
import { columns, keyValues } from "./columns.ts";
import { idShower } from "./ids.ts";

/** Plugins may nest their statistics. Deeper levels than this are not shown. */
const DEPTH_MAX = 8;

type Pair = readonly [name: string, value: string];
/** The `DeviceStats` of a node or a task, as the API returns them. */
type DeviceStats = readonly unknown[] | null | undefined;

/** Returns the sections of `node status` that list the node's devices, and which of the `live` allocations hold them. */
export function nodeDeviceParts(node: Node, live: readonly Allocation[], verbose: boolean): string[] {
  const models = node.nodeResources?.devices ?? [];
  const holders = holdersByInstance(live, idShower(verbose));
  const rows = models.flatMap((model) =>
    (model.instances ?? []).map(({ id, healthy, healthDescription }) => {
      const name = deviceInstanceName(model, id);
      return [name, healthy, ...(holders.get(name) ?? ["", "", ""]), healthDescription];
    }),
  );
  if (rows.length === 0) return [];
  const table = `Devices\n${columns([["Device", "Healthy", "Alloc ID", "Job ID", "Task", "Message"], ...rows])}`;
  return verbose ? [table, `Device Group Attributes\n${models.map(attributeTable).join("\n\n")}`] : [table];
}

/** Returns the section of `alloc status` that lists the devices of a task, with their current use if it is known. */
export function taskDeviceParts(given: AllocatedTaskResources, stats: DeviceStats): string[] {
  const measured = statsByInstance(stats);
  const rows = instanceNames(given).map((name) => [name, summaryOf(measured.get(name))]);
  return rows.length === 0 ? [] : [`\nDevices:\n${columns([["Device", "Usage"], ...rows])}`];
}

/** Returns a section with the one figure by which a plugin summarises the use of each instance. */
export function deviceSummaryParts(stats: DeviceStats): string[] {
  const rows = [...statsByInstance(stats)].map(([name, measured]) => [name, summaryOf(measured)]);
  return rows.length === 0 ? [] : [`Device Resource Utilization\n${columns(rows)}`];
}

/** Returns a section with everything that plugins measure. */
export function deviceStatsParts(stats: DeviceStats): string[] {
  const tables = [...statsByInstance(stats)].map(([name, measured]) =>
    keyValues([["Device", name], ...flattened(memberOf(measured, "Stats"), [])]),
  );
  return tables.length === 0 ? [] : [`Device Stats\n${tables.join("\n\n")}`];
}

function holdersByInstance(live: readonly Allocation[], showId: (id: string) => string): Map<string, string[]> {
  const holders = new Map<string, string[]>();
  for (const { id, jobId, allocatedResources } of live)
    for (const [task, given] of Object.entries(allocatedResources?.tasks ?? {}))
      for (const name of instanceNames(given)) holders.set(name, [showId(id), jobId, task]);
  return holders;
}

function instanceNames({ devices }: AllocatedTaskResources): string[] {
  return (devices ?? []).flatMap((model) => (model.deviceIds ?? []).map((id) => deviceInstanceName(model, id)));
}

function attributeTable(model: NodeDeviceResource): string {
  const pairs = membersOf(model.attributes).map(([name, value]): Pair => [name, deviceAttributeText(value) ?? ""]);
  return keyValues([["Device Group", deviceModelName(model)], ...pairs]);
}

function statsByInstance(stats: DeviceStats): Map<string, unknown> {
  const byName = new Map<string, unknown>();
  for (const group of stats ?? []) {
    const part = (member: string): string => deviceValueText(group, member) ?? "";
    const model = { vendor: part("Vendor"), type: part("Type"), name: part("Name") };
    for (const [id, measured] of membersOf(memberOf(group, "InstanceStats")))
      byName.set(deviceInstanceName(model, id), measured);
  }
  return byName;
}

function flattened(stats: unknown, path: readonly string[]): Pair[] {
  const own = membersOf(memberOf(stats, "Attributes"));
  const nested = path.length < DEPTH_MAX ? membersOf(memberOf(stats, "Nested")) : [];
  return [
    ...own.map(([name, value]): Pair => [[...path, name].join("."), statText(value)]),
    ...nested.flatMap(([name, inner]) => flattened(inner, [...path, name])),
  ];
}

function summaryOf(measured: unknown): string {
  return statText(memberOf(measured, "Summary"));
}

/** Formats a measured value, such as `512 / 16384 MiB`. */
function statText(stat: unknown): string {
  const value = deviceValueText(stat, "IntNumeratorVal", "FloatNumeratorVal", "StringVal", "BoolVal");
  if (value === undefined) return "";
  const whole = deviceValueText(stat, "IntDenominatorVal", "FloatDenominatorVal");
  return [value, whole && `/ ${whole}`, deviceValueText(stat, "Unit")].filter(Boolean).join(" ");
}

function memberOf(object: unknown, name: string): unknown {
  return ownMember(object as Readonly<Record<string, unknown>> | undefined, name);
}

/** Returns the members of an object, ordered by name. */
function membersOf(object: unknown): [string, unknown][] {
  const members: [string, unknown][] = typeof object === "object" ? Object.entries(object ?? {}) : [];
  return members.sort(([one], [other]) => (one < other ? -1 : 1));
}
