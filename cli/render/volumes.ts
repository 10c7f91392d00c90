import { ownMember } from "#core/base";
import type { Allocation, Node } from "#core/model";
import { columns } from "./columns.ts";

/** Returns the part of `node status` about host volumes, or nothing if the node has none. */
export function nodeVolumeParts({ hostVolumes }: Node): string[] {
  const volumes = Object.values(hostVolumes ?? {}).toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const rows = volumes.map(({ name, readOnly, path }) => [name, readOnly, path]);
  return rows.length === 0 ? [] : [`Host Volumes\n${columns([["Name", "ReadOnly", "Source"], ...rows])}`];
}

/** Returns the part of `alloc status` about the volumes that a task mounts, or nothing if it mounts none. */
export function taskVolumeParts({ job, taskGroup, name }: Allocation, taskName: string): string[] {
  const group = job?.taskGroups?.find((each) => each.name === taskGroup);
  const mounts = group?.tasks?.find((task) => task.name === taskName)?.volumeMounts ?? [];
  const rows = mounts.flatMap(({ volume, readOnly, destination }) => {
    const request = ownMember(group?.volumes ?? {}, volume);
    if (request?.type !== "host") return [];
    const source = request.source + (request.perAlloc ? name.slice(name.lastIndexOf("[")) : "");
    return [[volume, readOnly || request.readOnly, source, destination]];
  });
  return rows.length === 0
    ? []
    : [`\nHost Volumes:\n${columns([["ID", "Read Only", "Source", "Destination"], ...rows])}`];
}
