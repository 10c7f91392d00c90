/** Finds the jobs that must never be active in both regions. */
import type { Job, VolumeRequest } from "#core/model";

export function volumeRequestsOf({ taskGroups }: Job): VolumeRequest[] {
  return (taskGroups ?? []).flatMap(({ volumes }) => Object.values(volumes ?? {}));
}

/** Whether a request refers to the volume with this name. With `per_alloc`, the name ends in an index. */
export function isVolumeOf({ source, perAlloc }: VolumeRequest, name: string): boolean {
  return perAlloc ? name.startsWith(`${source}[`) : name === source;
}

/** Returns the requests for volumes that allow only one user. Neither region knows the claims of the other. */
export function exclusiveVolumesOf(job: Job): VolumeRequest[] {
  return volumeRequestsOf(job).filter(({ type, readOnly, accessMode }) =>
    type === "csi" ? !["multi-node-reader-only", "multi-node-multi-writer"].includes(accessMode) : !readOnly,
  );
}

/** Says why a job must not be active in both regions, or returns undefined if it may be. */
export function exclusionOf(job: Job): string | undefined {
  const [volume] = exclusiveVolumesOf(job);
  if (volume) return `the volume ${JSON.stringify(volume.source)} allows only one user`;
  return job.periodic?.enabled ? "both regions would launch it" : undefined;
}

/** Whether the launched children of a job must end in the source before the job may start in the target. */
export function waitsForChildren(job: Job): boolean {
  return job.periodic?.prohibitOverlap === true || exclusiveVolumesOf(job).length > 0;
}
