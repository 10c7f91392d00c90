import { empty } from "#core/schema";
import { AllocationControl, AllocationDetails, AllocationPlacement } from "./allocation-parts.ts";
import { Allocation } from "./allocation.ts";
import { allocatedResources, legacyResources } from "./group-resources.ts";
import type { TaskGroup } from "./group.ts";
import type { Job } from "./job.ts";

/** Names an allocation in the form `job.group[index]`. */
export function allocationName(jobId: string, group: string, index: number): string {
  return `${jobId}.${group}[${index}]`;
}

/** The parts from which an allocation is assembled. Missing parts are blank. */
export interface AllocationParts {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly nameIndex: number;
  readonly placement?: AllocationPlacement | undefined;
  readonly control?: AllocationControl | undefined;
  readonly details?: AllocationDetails | undefined;
  /** These fields override all others. */
  readonly known: Partial<Allocation>;
}

/** Assembles an allocation as the API and its node expect it, but without the job. */
export function assembleAllocation({ job, group, nameIndex, known, ...parts }: AllocationParts): Allocation {
  const { networks, ports, taskCores, taskDevices, ignoresMemoryMax, ...placement } =
    parts.placement ?? empty(AllocationPlacement);
  const { desiredTransition, ...control } = parts.control ?? empty(AllocationControl);
  // Object spread would take ten times as long as `Object.assign` for an object with so many fields.
  return Object.assign(
    empty(Allocation),
    legacyResources(group),
    placement,
    control,
    desiredTransition && { desiredTransition },
    parts.details ?? empty(AllocationDetails),
    {
      namespace: job.namespace,
      jobId: job.id,
      taskGroup: group.name,
      name: allocationName(job.id, group.name, nameIndex),
      allocatedResources: allocatedResources(group, { networks, ports, taskCores, taskDevices, ignoresMemoryMax }),
    },
    known,
  );
}
