import { AllocationDetails, type AllocationReport, hasEnded, hasFinishedWork, isBatchJob } from "#core/model";
import { stopReasons } from "#core/scheduler";
import type { Store } from "#core/store";
import { decodeBinary, encodeBinary } from "#core/wire";

/**
 * Returns the reports to write in place of those that a node has sent. A node that reconnects may report a batch
 * allocation as running before it learns that the allocation is lost. If the work is finished and only other tasks
 * still run, the report becomes `complete`, so that the work does not run again. Otherwise the report is left out,
 * because the state machine recovers finished work only from the status `lost`.
 *
 * This is decided before the reports enter the log, so that existing entries keep their meaning.
 */
export function withLostWorkSettled(store: Store, reports: readonly AllocationReport[]): AllocationReport[] {
  return reports.map((report) => settled(store, report)).filter((report) => report !== undefined);
}

function settled(store: Store, report: AllocationReport): AllocationReport | undefined {
  const { allocations } = store;
  if (isInterrupted(store, report)) return { ...report, clientStatus: "lost" };
  const slot = hasEnded(report.clientStatus) ? undefined : allocations.slotOf(report.id);
  if (slot === undefined || allocations.clientAt(slot) !== "lost" || !isBatchJob(allocations.jobAt(slot)))
    return report;
  const read = decodeBinary(AllocationDetails, report.details);
  if (!read.ok || !hasFinishedWork(allocations.versionAt(slot), read.value.taskStates)) return undefined;
  const details = encodeBinary(AllocationDetails, {
    ...read.value,
    clientDescription: "The main tasks have completed",
  });
  return { ...report, clientStatus: "complete", details };
}

/**
 * Whether a lost batch allocation is reported as `complete` only because its node obeyed a stop before it fell silent.
 * The state machine would take that report for finished work.
 */
function isInterrupted(store: Store, { id, clientStatus, details }: AllocationReport): boolean {
  const { allocations } = store;
  const slot = clientStatus === "complete" ? allocations.slotOf(id) : undefined;
  if (slot === undefined || allocations.clientAt(slot) !== "lost" || !isBatchJob(allocations.jobAt(slot))) return false;
  if (allocations.desiredAt(slot) === "run" || store.controlAt(slot).desiredDescription === stopReasons.lost)
    return false;
  const read = decodeBinary(AllocationDetails, details);
  return !read.ok || !hasFinishedWork(allocations.versionAt(slot), read.value.taskStates);
}
