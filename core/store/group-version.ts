import { csiVolumeRequests, type Job, type TaskGroup } from "#core/model";
import type { GroupCounts, JobCounts } from "./job-counts.ts";
import { groupUsage, type Usage } from "./usage.ts";

/**
 * A task group as one version of a job defines it. All allocations of that group and version share this object. It is
 * kept as long as one of them exists, even if the job has been purged or registered again.
 */
export interface GroupVersion {
  readonly job: Job;
  readonly group: TaskGroup;
  /** The resources that an allocation takes from its node, without its ports, cores, devices and volumes. */
  readonly usage: Usage;
  readonly hasPorts: boolean;
  readonly hasCores: boolean;
  readonly hasDevices: boolean;
  readonly hasVolumes: boolean;
  readonly hasCsiVolumes: boolean;
  /** The number under which `AllocationTable.jobs` keeps the job. */
  readonly jobNumber: number;
  readonly jobCounts: JobCounts;
  readonly counts: GroupCounts;
  /** The number of live allocations. A new quota computes its usage from it, without visiting allocations. */
  liveAllocations: number;
}

export function groupOf(job: Job, name: string): TaskGroup | undefined {
  return job.taskGroups?.find((group) => group.name === name);
}

export function groupVersion(job: Job, group: TaskGroup, jobNumber: number, jobCounts: JobCounts): GroupVersion {
  return {
    job,
    group,
    usage: groupUsage(group),
    hasPorts: (group.networks ?? []).length > 0,
    hasCores: (group.tasks ?? []).some(({ resources }) => (resources?.cores ?? 0) > 0),
    hasDevices: (group.tasks ?? []).some(({ resources }) => (resources?.devices?.length ?? 0) > 0),
    hasVolumes: Object.keys(group.volumes ?? {}).length > 0,
    hasCsiVolumes: csiVolumeRequests(group).length > 0,
    jobNumber,
    jobCounts,
    counts: jobCounts.group(group.name),
    liveAllocations: 0,
  };
}
