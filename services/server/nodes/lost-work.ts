import { AllocationDetails, type AllocationReport, hasEnded, hasFinishedWork, isBatchJob } from "#core/model";
import { detailsOf, stopReasons, type Store } from "#core/store";
import { encodeBinary } from "#core/wire";

/**
 * Returns the reports to write in place of those that a node has sent. A node that reconnects may report a batch
 * allocation as running before it learns that the allocation is lost. If the work is finished and only other tasks
 * still run, the report becomes `complete`, so that the work does not run again. Otherwise the report is left out,
 * because the state machine recovers finished work only from the status `lost`.
 *
 * This is decided before the reports enter the log, so that existing entries keep their meaning.
 */
export function withLostWorkSettled(store: Store, reports: readonly AllocationReport[]): AllocationReport[] {
  return reports.flatMap((report) => {
    if (hasFailedByItself(store, report)) return [bare(report, "complete"), report];
    if (hasFinishedBeforeMove(store, report)) return [bare(report, "lost"), report];
    return settled(store, report) ?? [];
  });
}

/**
 * Whether a batch allocation that was drained or evicted had finished its work before the stop reached it, and has no
 * replacement yet.
 */
function hasFinishedBeforeMove(store: Store, { id, clientStatus, details }: AllocationReport): boolean {
  const { allocations } = store;
  const slot = clientStatus === "complete" ? allocations.slotOf(id) : undefined;
  if (slot === undefined || allocations.isLiveAt(slot) || hasEnded(allocations.clientAt(slot))) return false;
  const isMoved =
    allocations.desiredAt(slot) === "evict" || store.controlAt(slot).desiredDescription === stopReasons.migrated;
  if (!isMoved || allocations.columns.isReplaced.get(slot) === 1) return false;
  return showsFinishedWork(store, slot, details);
}

function showsFinishedWork({ allocations }: Store, slot: number, details: Uint8Array): boolean {
  const version = allocations.versionAt(slot);
  const read = detailsOf(details, version.group);
  return read !== undefined && hasFinishedWork(version, read.taskStates);
}

/**
 * Whether a batch allocation that was stopped only because it counted as lost had in fact failed. A failed poststop task
 * does not count, because it also runs after the work was interrupted.
 */
function hasFailedByItself(store: Store, { id, clientStatus, details }: AllocationReport): boolean {
  const slot = clientStatus === "failed" ? lostWorkSlot(store, id) : undefined;
  if (slot === undefined || store.controlAt(slot).desiredDescription !== stopReasons.lost) return false;
  const { group } = store.allocations.versionAt(slot);
  const states = new Map(Object.entries(detailsOf(details, group)?.taskStates ?? {}));
  return (group.tasks ?? []).some(({ name, lifecycle }) => lifecycle?.hook !== "poststop" && states.get(name)?.failed);
}

/**
 * Returns a report that only changes the status. The state machine takes a stop back only when the status changes from
 * `lost` to `complete`, so such a report supplies the missing half before the real one follows in the same entry.
 */
function bare(report: AllocationReport, clientStatus: "complete" | "lost"): AllocationReport {
  return { ...report, clientStatus, details: new Uint8Array(), services: null, isHealthy: null };
}

/** Returns the slot of an allocation if it belongs to a batch job and counts as lost. */
function lostWorkSlot({ allocations }: Store, id: string): number | undefined {
  const slot = allocations.slotOf(id);
  return slot !== undefined && allocations.clientAt(slot) === "lost" && isBatchJob(allocations.jobAt(slot))
    ? slot
    : undefined;
}

function settled(store: Store, report: AllocationReport): AllocationReport | undefined {
  const { allocations } = store;
  if (isInterrupted(store, report) || isWantedByRestore(store, report)) return { ...report, clientStatus: "lost" };
  if (hasFailedAfterCompletion(store, report)) return { ...report, clientStatus: "complete" };
  const slot = hasEnded(report.clientStatus) ? undefined : lostWorkSlot(store, report.id);
  if (slot === undefined) return report;
  const read = detailsOf(report.details, allocations.versionAt(slot).group);
  if (!read || !hasFinishedWork(allocations.versionAt(slot), read.taskStates)) return undefined;
  const details = encodeBinary(AllocationDetails, {
    ...read,
    clientDescription: "The main tasks have completed",
  });
  return { ...report, clientStatus: "complete", details };
}

/**
 * Whether a service or system allocation has stopped although a restored snapshot wants it to run. The report may have
 * left its node before the restore. Only a lost allocation gets a replacement that inherits its sticky disk. The rule
 * has no time limit, because the node may have been away for long.
 */
function isWantedByRestore({ allocations, restoration }: Store, { id, clientStatus }: AllocationReport): boolean {
  const slot = clientStatus === "complete" ? allocations.slotOf(id) : undefined;
  if (slot === undefined || allocations.columns.createIndex.get(slot) >= restoration.index) return false;
  if (allocations.clientAt(slot) === "complete") return false;
  return allocations.desiredAt(slot) === "run" && !isBatchJob(allocations.jobAt(slot));
}

/**
 * Whether a lost batch allocation is reported as `complete` only because its node obeyed a stop before it fell silent.
 * The state machine would take that report for finished work.
 */
function isInterrupted(store: Store, { id, clientStatus, details }: AllocationReport): boolean {
  const { allocations } = store;
  const slot = clientStatus === "complete" ? lostWorkSlot(store, id) : undefined;
  if (slot === undefined) return false;
  if (allocations.desiredAt(slot) === "run" || store.controlAt(slot).desiredDescription === stopReasons.lost)
    return false;
  return !showsFinishedWork(store, slot, details);
}

/** Whether a node reports the failure of a remaining task before it has learned that the servers completed the work. */
function hasFailedAfterCompletion(store: Store, { id, clientStatus }: AllocationReport): boolean {
  const slot = clientStatus === "failed" ? store.allocations.slotOf(id) : undefined;
  if (slot === undefined) return false;
  const isComplete = store.allocations.clientAt(slot) === "complete" && isBatchJob(store.allocations.jobAt(slot));
  return isComplete || store.controlAt(slot).desiredDescription === stopReasons.finished;
}
