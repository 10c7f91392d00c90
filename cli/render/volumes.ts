import { ownMember } from "#core/base";
import { type Allocation, csiVolumeRequests, type Node, type VolumeRequest } from "#core/model";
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
  return Object.entries({ host: "Host", csi: "CSI" }).flatMap(([type, title]) => {
    const rows = mounts.flatMap(({ volume, readOnly, destination }) => {
      const request = ownMember(group?.volumes ?? {}, volume);
      if (request?.type !== type) return [];
      return [[volume, readOnly || request.readOnly, sourceOf(request, name), destination]];
    });
    return rows.length === 0
      ? []
      : [`\n${title} Volumes:\n${columns([["ID", "Read Only", "Source", "Destination"], ...rows])}`];
  });
}

/** Returns the ids of the CSI volumes that the running allocations use. */
export function csiVolumeIds(allocations: readonly Allocation[]): string[] {
  const ids = allocations
    .filter(({ clientStatus }) => clientStatus === "running")
    .flatMap(({ job, taskGroup, name }) =>
      (job?.taskGroups ?? [])
        .filter((group) => group.name === taskGroup)
        .flatMap(csiVolumeRequests)
        .map((request) => sourceOf(request, name)),
    );
  return [...new Set(ids)].sort();
}

function sourceOf({ source, perAlloc }: VolumeRequest, allocName: string): string {
  return source + (perAlloc ? allocName.slice(allocName.lastIndexOf("[")) : "");
}
