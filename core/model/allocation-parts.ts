/**
 * The store keeps the most-used fields of an allocation in columns, and the rest in three parts. They hold what was
 * assigned when the allocation was placed, what the servers decided later, and what the node reports. Most allocations
 * leave most of these fields empty.
 */
import { bool, type DraftFields, type InferFields, int, list, map, ref, struct, type Struct, text } from "#core/schema";
import { AllocatedDeviceResource, AllocatedPortMapping } from "./allocated.ts";
import {
  AllocDeploymentStatus,
  AllocNetworkStatus,
  AllocState,
  DesiredTransition,
  RescheduleTracker,
} from "./allocation.ts";
import { NetworkResource } from "./network.ts";
import { AllocTrial } from "./progressive-state.ts";
import { TaskState } from "./task-state.ts";

const taskCoresFields = {
  task: text(1),
  cores: list(2, int),
  /** The CPU capacity that these cores provide together. */
  cpuMhz: int(3),
};
/** The processor cores that are reserved for one task. No other allocation on the node gets them. */
export interface TaskCores extends InferFields<typeof taskCoresFields> {}
export const TaskCores: Struct<TaskCores, DraftFields<typeof taskCoresFields>> = struct("TaskCores", taskCoresFields);

const taskDevicesFields = {
  task: text(1),
  device: ref(2, () => AllocatedDeviceResource),
};
/** The instances that serve one `device` block of a task. No other task on the node gets them. */
export interface TaskDevices extends InferFields<typeof taskDevicesFields> {}
export const TaskDevices: Struct<TaskDevices, DraftFields<typeof taskDevicesFields>> = struct(
  "TaskDevices",
  taskDevicesFields,
);

const allocationPlacementFields = {
  previousAllocation: text(1),
  networks: list(
    2,
    ref.of(() => NetworkResource),
  ),
  ports: list(
    3,
    ref.of(() => AllocatedPortMapping),
  ),
  rescheduleTracker: ref(4, () => RescheduleTracker, { nullable: true }),
  preemptedAllocations: list(5, text),
  taskCores: list(
    6,
    ref.of(() => TaskCores),
  ),
  /** True if a task asked for `memory_max` while oversubscription was switched off. */
  ignoresMemoryMax: bool(7),
  taskDevices: list(
    200,
    ref.of(() => TaskDevices),
  ),
};
/**
 * Holds what was assigned to an allocation when it was placed, except what can be derived from its job. It never
 * changes.
 */
export interface AllocationPlacement extends InferFields<typeof allocationPlacementFields> {}
export const AllocationPlacement: Struct<AllocationPlacement, DraftFields<typeof allocationPlacementFields>> = struct(
  "AllocationPlacement",
  allocationPlacementFields,
);

const allocationControlFields = {
  desiredDescription: text(1),
  desiredTransition: ref(2, () => DesiredTransition, { nullable: true }),
  followupEvalId: text(3),
  nextAllocation: text(4),
  preemptedByAllocation: text(5),
  allocStates: list(
    6,
    ref.of(() => AllocState),
  ),
  deploymentStatus: ref(7, () => AllocDeploymentStatus, { nullable: true }),
  trial: ref(8, () => AllocTrial, { nullable: true }),
};
/** Holds what the servers decided about an allocation after it was placed. */
export interface AllocationControl extends InferFields<typeof allocationControlFields> {}
export const AllocationControl: Struct<AllocationControl, DraftFields<typeof allocationControlFields>> = struct(
  "AllocationControl",
  allocationControlFields,
);

const allocationDetailsFields = {
  clientDescription: text(1),
  taskStates: map(
    2,
    ref.of(() => TaskState),
  ),
  networkStatus: ref(3, () => AllocNetworkStatus, { nullable: true }),
};
/**
 * Holds what a node reports about an allocation beyond its status. Servers pass it on in binary form. They decode it
 * only to answer an API request.
 */
export interface AllocationDetails extends InferFields<typeof allocationDetailsFields> {}
export const AllocationDetails: Struct<AllocationDetails, DraftFields<typeof allocationDetailsFields>> = struct(
  "AllocationDetails",
  allocationDetailsFields,
);

const allocationTransitionFields = { desiredTransition: allocationControlFields.desiredTransition };
/** A view of an `AllocationControl` that decodes only `desiredTransition` and skips the other fields. */
export interface AllocationTransition extends InferFields<typeof allocationTransitionFields> {}
export const AllocationTransition: Struct<
  AllocationTransition,
  DraftFields<typeof allocationTransitionFields>
> = struct("AllocationTransition", allocationTransitionFields);
