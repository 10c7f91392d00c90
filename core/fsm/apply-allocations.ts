import { ok, type Result, UUID_BYTES } from "#core/base";
import type {
  AllocationPlacement,
  AllocationReport,
  ClientStatus,
  Job,
  RescheduleTracker,
  TaskDevices,
} from "#core/model";
import { AllocMetric, mustReport, nodeStatuses, taskDeviceNames } from "#core/model";
import {
  groupOf,
  isBaselineAt,
  type PlacementBatch,
  placementOf,
  placementRows,
  RECORD_BYTES_MAX,
  rescheduleEventsAt,
  type Store,
  uuidWordsAt,
} from "#core/store";
import { encodeBinary } from "#core/wire";
import { applyAbsent, applyResumed, noteReturn } from "./apply-absence.ts";
import { addDeployment, setTargets } from "./apply-deployments.ts";
import { putEvaluation, putEvaluations } from "./apply-evaluations.ts";
import type { NodeReports, PlanResult, StopBatch } from "./commands.ts";
import { registerServices } from "./apply-services.ts";
import { claimVolumes } from "./apply-volumes.ts";
import { forgetHealth, newChecksFinder, setHealth } from "./health.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { beginTrial } from "./progressive.ts";

const READY = nodeStatuses.indexOf("ready");

/**
 * Writes the changes of a plan. Stops come first, because placements in the same plan may use the resources that the
 * stops free. If a placement is no longer possible, for example because its node is down, the evaluation stays open, so
 * that a worker schedules the job again.
 */
export function applyPlanResult(applying: Applying, plan: PlanResult): Result<Outcome> {
  if (plan.deployment) addDeployment(applying, plan.deployment);
  if (plan.targets?.length) setTargets(applying, plan.deploymentId, plan.targets);
  for (const stop of plan.stopped ?? []) applyStops(applying, stop);
  applyAbsent(applying, slotsOf(applying.store, plan.absent));
  applyResumed(applying, slotsOf(applying.store, plan.resumed));
  for (const { evalId, ids } of plan.postponed ?? []) postpone(applying.store, slotsOf(applying.store, ids), evalId);
  const job = plannedJob(applying.store, plan);
  if (job) moveAll(applying, plan, job);
  let refusedPlacements = 0;
  for (const batch of plan.placed ?? [])
    refusedPlacements += job ? placeBatch(applying, plan, job, batch) : batch.count;
  const times = { createTimeMs: applying.timeMs, modifyTimeMs: applying.timeMs };
  if (plan.preempted)
    putEvaluations(
      applying,
      plan.preempted.map((evaluation) => ({ ...evaluation, ...times })),
    );
  if (refusedPlacements === 0) putEvaluations(applying, plan.evaluations);
  return ok(refusedPlacements === 0 ? {} : { refusedPlacements });
}

/** Returns the version of the job for which the plan was made, or undefined if the job has been purged since. */
function plannedJob(store: Store, { namespace, jobId, jobVersion, jobCreateIndex }: PlanResult): Job | undefined {
  const job = store.jobVersion(namespace, jobId, jobVersion);
  return job?.createIndex === jobCreateIndex ? job : undefined;
}

export function slotsOf(store: Store, ids: Uint8Array): number[] {
  const slots: number[] = [];
  for (let at = 0; at + UUID_BYTES <= ids.length; at += UUID_BYTES) {
    const slot = store.allocations.ids.findWords(uuidWordsAt(ids, at));
    if (slot !== undefined) slots.push(slot);
  }
  return slots;
}

function applyStops(applying: Applying, stop: StopBatch): void {
  const { store, timeMs } = applying;
  const { desiredStatus, desiredDescription, clientStatus, followupEvalId } = stop;
  for (const slot of slotsOf(store, stop.ids)) {
    const before = store.allocations.clientAt(slot);
    const client = clientStatus ?? before;
    store.changeAllocationControl(slot, { desiredDescription, ...(followupEvalId !== "" && { followupEvalId }) });
    applying.countHealth(slot, -1);
    store.setAllocationStatuses(slot, "desired", { desired: desiredStatus, client, timeMs });
    applying.countHealth(slot, 1);
    noteStatus(applying, slot, before);
  }
}

/**
 * Records which evaluation will replace these broken allocations. Their modify time is kept, because the reschedule
 * delay counts from it.
 */
function postpone(store: Store, slots: readonly number[], followupEvalId: string): void {
  const { allocations } = store;
  for (const slot of slots) {
    store.changeAllocationControl(slot, { followupEvalId });
    const [desired, client] = [allocations.desiredAt(slot), allocations.clientAt(slot)];
    const timeMs = allocations.columns.modifyTimeMs.get(slot);
    store.setAllocationStatuses(slot, "desired", { desired, client, timeMs });
  }
}

/**
 * Updates allocations in place to another version of their job. A healthy one stays healthy, unless the new version has
 * different service checks.
 */
function moveAll(applying: Applying, plan: PlanResult, job: Job): void {
  const { store, timeMs } = applying;
  const { allocations } = store;
  const hasNewChecks = newChecksFinder();
  for (const slot of slotsOf(store, plan.moved)) {
    const group = groupOf(job, allocations.groupAt(slot));
    if (!group) continue;
    const isJudgedAgain = plan.deploymentId !== "" && hasNewChecks(allocations.versionAt(slot).group, group);
    applying.countHealth(slot, -1);
    if (isJudgedAgain) forgetHealth(applying, slot);
    store.moveAllocation(slot, {
      version: allocations.useVersion(job, group),
      evaluation: allocations.evaluations.use(plan.evalId, () => plan.evalId),
      deployment: allocations.deployments.use(plan.deploymentId, () => plan.deploymentId),
      timeMs,
    });
    applying.countHealth(slot, 1);
  }
}

/** Writes the new allocations of a batch. Returns how many were refused, for example because their node is down. */
function placeBatch(applying: Applying, plan: PlanResult, job: Job, batch: PlacementBatch): number {
  const { store, timeMs } = applying;
  const { allocations } = store;
  const group = groupOf(job, batch.group);
  if (!group) return batch.count;
  const nodes = readyNodes(store, batch.nodes);
  // All rows share these values, so they are looked up only once. Each lookup takes a reference, which is released
  // after the loop.
  const version = allocations.useVersion(job, group);
  const evaluation = allocations.evaluations.use(plan.evalId, () => plan.evalId);
  const deployment = allocations.deployments.use(plan.deploymentId, () => plan.deploymentId);
  const metric = allocations.metrics.add({
    metric: batch.metric ? encodeBinary(AllocMetric, batch.metric) : new Uint8Array(0),
    nodes: batch.nodes,
  });
  let refused = 0;
  for (const { id, node, nameIndex, own } of placementRows(batch)) {
    const nodeSlot = nodes[node];
    if (nodeSlot === undefined || allocations.ids.findWords(id) !== undefined || own.length > RECORD_BYTES_MAX) {
      refused++;
      continue;
    }
    const placement = placementOf(own);
    // Evict first, because the new allocation may need a port that a preempted allocation holds.
    const evicted = evictAll(applying, placement?.preemptedAllocations ?? []);
    if (placement?.taskDevices && isAnyDeviceHeld(store, nodeSlot, placement.taskDevices)) {
      refused++;
      continue;
    }
    const slot = store.placeAllocation({
      id,
      nameIndex,
      node: nodeSlot,
      version: allocations.versions.useAgain(version),
      evaluation: allocations.evaluations.useAgain(evaluation),
      deployment: allocations.deployments.useAgain(deployment),
      metric: allocations.metrics.useAgain(metric),
      own,
      timeMs,
    });
    noteStatus(applying, slot, null);
    applying.countHealth(slot, 1);
    claimVolumes(applying, slot);
    if (batch.isCanary) markCanary(applying, plan.deploymentId, slot);
    if (placement) linkPrevious(applying, slot, placement);
    for (const victim of evicted) nameSuccessor(store, victim, slot);
  }
  allocations.dropVersion(version);
  allocations.evaluations.drop(evaluation);
  allocations.deployments.drop(deployment);
  allocations.metrics.drop(metric);
  return refused;
}

/**
 * The plan check has already ruled this out, but it relies on the stops and evictions of the plan. One of those may have
 * been refused with an earlier entry.
 */
function isAnyDeviceHeld({ nodes }: Store, node: number, taskDevices: readonly TaskDevices[]): boolean {
  return taskDeviceNames(taskDevices).some((instance) => nodes.heldDevicesAt(node)?.has(instance));
}

function markCanary(applying: Applying, deploymentId: string, slot: number): void {
  beginTrial(applying, deploymentId, slot);
  if (isBaselineAt(applying.store, slot)) return;
  const deploymentStatus = { healthy: null, timestampMs: 0, canary: true, modifyIndex: 0 };
  applying.store.changeAllocationControl(slot, { deploymentStatus });
  applying.addCanary(slot);
}

/** Returns the slots of a batch's nodes. The slot is undefined if the node no longer exists or is not ready. */
function readyNodes(store: Store, ids: Uint8Array): (number | undefined)[] {
  return Array.from({ length: ids.length / UUID_BYTES }, (_, at) => {
    const slot = store.nodes.slotOfWords(uuidWordsAt(ids, at * UUID_BYTES));
    return slot !== undefined && store.nodes.columns.status.get(slot) === READY ? slot : undefined;
  });
}

/** Records in a replaced allocation which allocation took its place. */
function linkPrevious(
  applying: Applying,
  slot: number,
  { previousAllocation, rescheduleTracker }: AllocationPlacement,
): void {
  const { store } = applying;
  const previous = previousAllocation === "" ? undefined : store.allocations.slotOf(previousAllocation);
  if (previous === undefined) return;
  applying.countHealth(previous, -1);
  store.changeAllocationControl(previous, { nextAllocation: store.allocations.idAt(slot) });
  applying.countHealth(previous, 1);
  if (rescheduleTracker) forgetOldest(store, previous, rescheduleTracker);
}

/** Evicts allocations that one of higher priority preempts. Returns the slots of those that were still live. */
function evictAll(applying: Applying, ids: readonly string[]): number[] {
  const { store, timeMs } = applying;
  const { allocations } = store;
  const known = ids.map((id) => allocations.slotOf(id)).filter((slot) => slot !== undefined);
  const live = known.filter((slot) => allocations.isLiveAt(slot));
  for (const slot of live) {
    const client = allocations.clientAt(slot);
    applying.countHealth(slot, -1);
    store.setAllocationStatuses(slot, "desired", { desired: "evict", client, timeMs });
    applying.countHealth(slot, 1);
    noteStatus(applying, slot, client);
  }
  return live;
}

/** Records in an evicted allocation which one took its place. */
function nameSuccessor(store: Store, evicted: number, slot: number): void {
  const preemptedByAllocation = store.allocations.idAt(slot);
  const desiredDescription = `Preempted by alloc ID ${preemptedByAllocation}`;
  store.changeAllocationControl(evicted, { desiredDescription, preemptedByAllocation });
}

/**
 * Deletes the failed predecessors that have dropped out of a new allocation's reschedule history. Otherwise, a job that
 * fails every few seconds would fill the state until the next garbage collection.
 */
function forgetOldest(store: Store, previous: number, { events }: RescheduleTracker): void {
  const remembered = new Set((events ?? []).map(({ prevAllocId }) => prevAllocId));
  for (const { prevAllocId } of rescheduleEventsAt(store, previous)) {
    const slot = remembered.has(prevAllocId) ? undefined : store.allocations.slotOf(prevAllocId);
    if (slot !== undefined && !store.allocations.isLiveAt(slot)) store.deleteAllocation(slot);
  }
}

export function applyNodeReports(applying: Applying, { nodes, evaluations }: NodeReports): Result<Outcome> {
  for (const { nodeId, reports } of nodes ?? []) {
    const node = applying.store.nodes.slotOf(nodeId);
    if (node === undefined) continue;
    for (const report of reports ?? []) applyReport(applying, node, report);
    noteAllocUpdate(applying, node);
  }
  for (const evaluation of evaluations ?? []) {
    putEvaluation(applying, evaluation);
    applying.touchJob(evaluation.namespace, evaluation.jobId);
  }
  return ok({});
}

/**
 * Notes that a node has reported its allocations. A node that missed heartbeats becomes ready again only after that.
 */
function noteAllocUpdate({ store, index }: Applying, slot: number): void {
  const node = store.nodes.at(slot);
  if (node && mustReport(node)) store.putNode({ ...node, lastAllocUpdateIndex: index, modifyIndex: index });
}

/** Applies what a node reports about an allocation. Reports about allocations of other nodes are ignored. */
function applyReport(applying: Applying, node: number, report: AllocationReport): void {
  const { store, timeMs } = applying;
  const { allocations } = store;
  const slot = allocations.slotOf(report.id);
  if (slot === undefined || allocations.columns.node.get(slot) !== node) return;
  const before = allocations.clientAt(slot);
  if (isOutdated(before, report)) return;
  if (report.details.length <= RECORD_BYTES_MAX) allocations.setPart("details", slot, report.details);
  const isHealthy = healthOf(store, slot, report);
  const isFirstVerdict = isHealthy !== null && allocations.healthAt(slot) === "undecided";
  if (before === "running" && !isFirstVerdict) allocations.versionAt(slot).jobCounts.lastRestlessSlot = slot;
  if (isHealthy !== null) setHealth(applying, slot, isHealthy);
  if (before === "unknown") noteReturn(applying, slot);
  const desired = isWorkRecovered(store, slot, report) ? "run" : allocations.desiredAt(slot);
  applying.countHealth(slot, -1);
  // A node repeats its reports after a restart. The time of a failure must not change, because reschedule attempts are
  // timed from it.
  const isRepeated = before === "failed" && report.clientStatus === "failed";
  const changeTimeMs = isRepeated ? allocations.columns.modifyTimeMs.get(slot) : timeMs;
  store.setAllocationStatuses(slot, "client", { desired, client: report.clientStatus, timeMs: changeTimeMs });
  if (report.services) registerServices(applying, slot, report.services);
  applying.countHealth(slot, 1);
  noteStatus(applying, slot, before);
}

/**
 * Whether a report would revive a finished allocation, whose resources may already belong to another. Nodes never
 * restart such an allocation, so the report is late or comes from a node that has lost its state.
 */
function isOutdated(before: ClientStatus, { clientStatus }: AllocationReport): boolean {
  return (before === "complete" || before === "failed") && (clientStatus === "pending" || clientStatus === "running");
}

/**
 * Whether a batch allocation that counted as lost with its node had in fact completed its work. It then counts as done,
 * unless another allocation has already replaced it.
 */
function isWorkRecovered({ allocations }: Store, slot: number, { clientStatus }: AllocationReport): boolean {
  const { type } = allocations.jobAt(slot);
  const isBatch = type === "batch" || type === "sysbatch";
  const wasLost = allocations.clientAt(slot) === "lost" && allocations.columns.isReplaced.get(slot) === 0;
  return isBatch && wasLost && clientStatus === "complete";
}

/**
 * Returns the health that a report states or implies. A failed allocation of a deployment is always unhealthy.
 * Otherwise the deployment would wait for it, because a node reports no health if the tasks could not even start, or if
 * health is set manually. An allocation that the servers have stopped gets no verdict, because its tasks exit whether
 * it is healthy or not.
 */
function healthOf({ allocations }: Store, slot: number, { clientStatus, isHealthy }: AllocationReport): boolean | null {
  if (allocations.desiredAt(slot) !== "run") return null;
  if (clientStatus !== "failed") return isHealthy;
  const isDeployed = allocations.deployments.at(allocations.columns.deployment.get(slot)) !== "";
  return isDeployed ? false : isHealthy;
}

function noteStatus(applying: Applying, slot: number, before: ClientStatus | null): void {
  const { allocations } = applying.store;
  applying.noteStatusChange(allocations.versionAt(slot), before, allocations.clientAt(slot));
}
