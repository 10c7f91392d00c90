import {
  type Allocation,
  AllocationDetails,
  allocatedResources,
  allocationName,
  type AllocListStub,
  AllocMetric,
  assembleAllocation,
  DesiredTransition,
  type Job,
  TASK_EVENTS_MAX,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { decodeBinary } from "#core/wire";
import { healths, type SharedMetric } from "./allocation-table.ts";
import { placementOf, scoresOf } from "./placement-batch.ts";
import type { Store } from "./store.ts";

/** Details have room for this many more tasks than their group, which amply covers the status of the network. */
const SPARE_TASKS = 3;
/** An event has only a few entries in its `details`. The rest is room for the DNS settings of the network. */
const ELEMENTS_PER_OBJECT = 16;

/** An allocation and the version of the job that it runs. `alloc.job` is null; call `jobOf` to get the job. */
export interface StoredAllocation {
  readonly alloc: Allocation;
  readonly jobVersion: number;
}

/**
 * Creates the complete object for the allocation at a slot. This takes several microseconds, so code that makes
 * decisions should read the columns instead.
 */
export function readAllocation(store: Store, slot: number): StoredAllocation {
  return { alloc: assembler(store, slot, (bytes) => bytes)(), jobVersion: store.allocations.jobAt(slot).version };
}

/**
 * Returns a function that creates the allocation as it is now, even after it has changed or been removed. Most of the
 * work is left to that function.
 */
export function keepAllocation(store: Store, slot: number): () => Allocation {
  return assembler(store, slot, (bytes) => bytes.slice());
}

function assembler(store: Store, slot: number, keep: (bytes: Uint8Array) => Uint8Array): () => Allocation {
  const { allocations, nodes } = store;
  const { columns, bytes } = allocations;
  const { job, group } = allocations.versionAt(slot);
  const own = keep(bytes.get(columns.own.get(slot)));
  const details = keep(bytes.get(columns.details.get(slot)));
  const control = store.controlAt(slot);
  const deploymentStatus = deploymentStatusAt(store, slot, control.deploymentStatus);
  const metric = allocations.metrics.at(columns.metric.get(slot));
  const nameIndex = columns.nameIndex.get(slot);
  const nodeSlot = columns.node.get(slot);
  const known = {
    id: allocations.idAt(slot),
    evalId: allocations.evaluationAt(slot),
    deploymentId: allocations.deployments.at(columns.deployment.get(slot)),
    nodeId: nodes.idAt(nodeSlot),
    nodeName: nodes.at(nodeSlot)?.name ?? "",
    signingKeyId: store.rootKeys.activeAt(columns.createIndex.get(slot))?.keyId ?? "",
    metrics: null,
    desiredStatus: allocations.desiredAt(slot),
    clientStatus: allocations.clientAt(slot),
    createIndex: columns.createIndex.get(slot),
    modifyIndex: columns.modifyIndex.get(slot),
    allocModifyIndex: columns.allocModifyIndex.get(slot),
    createTimeMs: columns.createTimeMs.get(slot),
    modifyTimeMs: columns.modifyTimeMs.get(slot),
  };
  return () =>
    assembleAllocation({
      job,
      group,
      nameIndex,
      placement: placementOf(own),
      control: { ...control, deploymentStatus },
      details: detailsOf(details, group),
      known: { ...known, metrics: metricOf(metric, own) },
    });
}

const blankTransition = empty(DesiredTransition);

/**
 * Creates the short form of an allocation, in about a tenth of the time that `readAllocation` takes. Most of that time
 * goes into decoding the node's report, which is skipped if neither its task states nor its description are wanted.
 */
export function readAllocationStub(
  store: Store,
  slot: number,
  options: { readonly resources: boolean; readonly taskStates: boolean; readonly description?: boolean },
): AllocListStub {
  const { allocations, nodes } = store;
  const { columns, bytes } = allocations;
  const { job, group } = allocations.versionAt(slot);
  const control = store.controlAt(slot);
  const needsReport = options.taskStates || options.description !== false;
  const details = needsReport ? detailsOf(bytes.get(columns.details.get(slot)), group) : undefined;
  const placement = placementOf(bytes.get(columns.own.get(slot)));
  const nodeSlot = columns.node.get(slot);
  return {
    id: allocations.idAt(slot),
    evalId: allocations.evaluationAt(slot),
    name: allocationName(job.id, group.name, columns.nameIndex.get(slot)),
    namespace: job.namespace,
    nodeId: nodes.idAt(nodeSlot),
    nodeName: nodes.at(nodeSlot)?.name ?? "",
    jobId: job.id,
    jobType: job.type,
    jobVersion: job.version,
    taskGroup: group.name,
    allocatedResources: options.resources ? allocatedResources(group, placement) : null,
    desiredStatus: allocations.desiredAt(slot),
    desiredDescription: control.desiredDescription,
    clientStatus: allocations.clientAt(slot),
    clientDescription: details?.clientDescription ?? "",
    desiredTransition: control.desiredTransition ?? blankTransition,
    taskStates: options.taskStates ? (details?.taskStates ?? null) : null,
    deploymentStatus: deploymentStatusAt(store, slot, control.deploymentStatus),
    followupEvalId: control.followupEvalId,
    nextAllocation: control.nextAllocation,
    rescheduleTracker: placement?.rescheduleTracker ?? null,
    preemptedAllocations: placement?.preemptedAllocations ?? null,
    preemptedByAllocation: control.preemptedByAllocation,
    createIndex: columns.createIndex.get(slot),
    modifyIndex: columns.modifyIndex.get(slot),
    createTimeMs: columns.createTimeMs.get(slot),
    modifyTimeMs: columns.modifyTimeMs.get(slot),
  };
}

/** Returns the job in the version that an allocation runs, including later changes to that version, such as a tag. */
export function jobOf(store: Store, slot: number): Job {
  const job = store.allocations.jobAt(slot);
  const known = store.jobVersion(job.namespace, job.id, job.version);
  return known?.createIndex === job.createIndex ? known : job;
}

function deploymentStatusAt(
  { allocations: { columns } }: Store,
  slot: number,
  known: Allocation["deploymentStatus"],
): Allocation["deploymentStatus"] {
  const health = healths[columns.health.get(slot)];
  if (known === null) return null;
  return { ...known, healthy: health === "undecided" ? null : health === "healthy" };
}

/**
 * Decodes the details that a node reported. A node may send anything, so details that cannot be read are left out of
 * the response. So are details with far more parts than the tasks of the group can have. Checking that here does
 * not slow down reports, and covers what is already stored. The state machine must not call this.
 */
export function detailsOf(bytes: Uint8Array, { tasks }: TaskGroup): AllocationDetails | undefined {
  const objectsMax = ((tasks?.length ?? 0) + SPARE_TASKS) * (1 + TASK_EVENTS_MAX);
  const details = decodeBinary(AllocationDetails, bytes, { objectsMax, elementsMax: objectsMax * ELEMENTS_PER_OBJECT });
  return details.ok ? details.value : undefined;
}

function metricOf({ metric, nodes }: SharedMetric, own: Uint8Array): AllocMetric | null {
  if (metric.length === 0) return null;
  const decoded = decodeBinary(AllocMetric, metric);
  return decoded.ok ? { ...decoded.value, scoreMetaData: scoresOf(own, nodes) } : null;
}
