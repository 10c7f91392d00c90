import {
  type Allocation,
  deploymentStateOf,
  hasEnded,
  hasStickyDisk,
  isDeploymentActive,
  isSystemJob,
  type Node,
} from "#core/model";
import { groupOf } from "./group-version.ts";
import { readAllocation } from "./read-allocation.ts";
import { isBroken, nextAttemptAt } from "./reschedule.ts";
import { lacksReplacement } from "./stop-reasons.ts";
import type { Store } from "./store.ts";

/** Data is passed on across at most this many replacements that ended before any of their tasks started. */
const UNSTARTED_MAX = 10;

interface DiskSource {
  readonly allocId: string;
  readonly node: Node | undefined;
  readonly isOver: boolean;
}

/**
 * Lists the allocations that may have the data for a replacement with `ephemeral_disk.migrate`, the latest first. If a
 * predecessor never started, it may not have received the data, so its own predecessor is listed too.
 */
export function diskSources(store: Store, replacement: number): DiskSource[] {
  // A node that has been away asks again before the servers have heard what its allocations do.
  const isWaiting = ["pending", "unknown"].includes(store.allocations.clientAt(replacement));
  if (!migrates(store, replacement) || !isWaiting) return [];
  const sources: DiskSource[] = [];
  let source = find(store, readAllocation(store, replacement).alloc.previousAllocation);
  while (source && sources.length <= UNSTARTED_MAX) {
    sources.push({ allocId: source.id, node: store.nodes.get(source.nodeId), isOver: hasEnded(source.clientStatus) });
    source = hasStarted(source) ? undefined : find(store, source.previousAllocation);
  }
  return sources;
}

/** Whether a replacement needs the data of this allocation. The replacement may not have been placed yet. */
export function isDiskAwaited(store: Store, slot: number): boolean {
  if (!hasStickyDisk(store.allocations.versionAt(slot).group)) return false;
  const last = lastHeir(store, slot);
  if (last === undefined) return false;
  if (store.allocations.jobAt(slot).type === "system") return mayReturn(store, slot);
  if (lacksReplacement(store, store.allocations.slotOf(last.id) as number)) return lacksInstances(store, last);
  if (last.desiredStatus !== "run") return false;
  return last.clientStatus === "pending" || last.clientStatus === "unknown" || awaitsRescheduling(store, last);
}

/** Whether another node is going to fetch the data of this allocation. The replacement may not have been placed yet. */
export function isDiskMoving(store: Store, slot: number): boolean {
  const { allocations } = store;
  if (!migrates(store, slot) || isSystemJob(allocations.jobAt(slot)) || !isDiskAwaited(store, slot)) return false;
  return !isBroken(store, slot) || nextAttemptAt(store, slot) !== undefined;
}

/** Whether a system job may return to the node of an allocation, and has not been stopped since that allocation ran. */
function mayReturn(store: Store, slot: number): boolean {
  const { allocations, nodes } = store;
  const { job, group } = allocations.versionAt(slot);
  if (store.job(job.namespace, job.id)?.createIndex !== job.createIndex) return false;
  if (nodes.at(allocations.columns.node.get(slot)) === undefined) return false;
  const sinceIndex = Math.max(job.jobModifyIndex, allocations.columns.createIndex.get(slot));
  const later = store.versionsOf(job.namespace, job.id).filter(({ jobModifyIndex }) => jobModifyIndex > sinceIndex);
  return later.every((each) => !each.stop && (groupOf(each, group.name)?.count ?? 0) > 0);
}

/** Follows the replacements of an allocation to the last one. Returns undefined if one of them has started. */
function lastHeir(store: Store, slot: number): Allocation | undefined {
  let heir = readAllocation(store, slot).alloc;
  for (let steps = 0; heir.nextAllocation !== ""; steps++) {
    const next = find(store, heir.nextAllocation);
    if (next === undefined || hasStarted(next) || steps > UNSTARTED_MAX) return undefined;
    heir = next;
  }
  return heir;
}

/**
 * Whether a failed allocation may still be rescheduled. This checks the job's status instead of counting attempts,
 * which is enough because a batch job becomes `dead` when it has no attempts left.
 */
function awaitsRescheduling(store: Store, { clientStatus, namespace, jobId }: Allocation): boolean {
  const job = store.job(namespace, jobId);
  return clientStatus === "failed" && job !== undefined && !job.stop && job.status !== "dead";
}

/**
 * Whether the group may have fewer instances than it should. In that case the replacement of a drained or evicted
 * allocation may still be waiting for room. Canaries, baselines and unreachable allocations do not fill that gap.
 */
function lacksInstances(store: Store, { namespace, jobId, taskGroup }: Allocation): boolean {
  const job = store.job(namespace, jobId);
  if (job === undefined || job.stop || job.status === "dead") return false;
  const counts = store.allocations.countsOf(namespace, jobId)?.groups.get(taskGroup);
  const reachable = counts ? counts.live - counts.of("run", "unknown") : 0;
  const deployment = store.latestDeployment(namespace, jobId);
  const trial = deployment && isDeploymentActive(deployment) ? deploymentStateOf(deployment, taskGroup) : undefined;
  const onTrial = trial && !trial.promoted ? trial.desiredCanaries + trial.desiredBaselines : 0;
  return reachable - onTrial < (groupOf(job, taskGroup)?.count ?? 0);
}

function migrates({ allocations }: Store, slot: number): boolean {
  return allocations.versionAt(slot).group.ephemeralDisk?.migrate === true;
}

function hasStarted({ taskStates, clientStatus }: Allocation): boolean {
  return (
    clientStatus === "running" || Object.values(taskStates ?? {}).some(({ startedAtMs }) => (startedAtMs ?? 0) > 0)
  );
}

function find(store: Store, allocId: string): Allocation | undefined {
  const slot = allocId === "" ? undefined : store.allocations.slotOf(allocId);
  return slot === undefined ? undefined : readAllocation(store, slot).alloc;
}
