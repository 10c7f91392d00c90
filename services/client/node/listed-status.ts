import { type Allocation, type ClientStatus, hasEnded } from "#core/model";
import type { AllocReport, AllocRunner } from "#client/alloc";

/**
 * Returns the status to store when the servers send an allocation again. After a snapshot is restored, the servers may
 * again want to run an allocation that they had already stopped. It then counts as lost, because `complete` would tell
 * them that batch work is done, and that no replacement needs its sticky disk. It stays lost even if an earlier report
 * of `complete` reaches them first.
 */
export function statusAfter({ allocation, isInterrupted, isWanted }: AllocRunner, sent: Allocation): ClientStatus {
  const isWantedAgain = !isWanted && sent.desiredStatus === "run";
  if (isWantedAgain && isInterrupted) return "lost";
  // If this node has given the allocation up, it keeps its own status until the servers also list it as ended.
  return isWanted || hasEnded(sent.clientStatus) ? sent.clientStatus : allocation.clientStatus;
}

/** Whether the servers have accepted a report that the allocation has ended by itself. */
export function isListedAsFinished({ desiredStatus, clientStatus }: Allocation): boolean {
  return desiredStatus === "run" && (clientStatus === "complete" || clientStatus === "failed");
}

/** Keeps a report from changing the outcome of an allocation that the servers list as finished. */
export function withListedEnd(report: AllocReport): AllocReport {
  const { clientStatus, clientDescription } = report.allocation;
  if (!isListedAsFinished(report.allocation) || report.status.status === clientStatus) return report;
  const status = clientStatus === "failed" ? "failed" : "complete";
  return { ...report, status: { status, description: clientDescription } };
}
