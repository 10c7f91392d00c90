import { type Allocation, hasEnded } from "#core/model";

/**
 * Returns a key that changes only if the servers want something different from the node. They also resend an allocation
 * when only their own bookkeeping has changed, or when this node has reported something. A final client status counts
 * as a change, so that the stored allocation shows that the servers know of its end.
 */
export function desiredStateKey({ job, deploymentStatus, clientStatus, ...rest }: Allocation): string {
  const notes = { clientDescription: "", taskStates: null, networkStatus: null };
  const decisions = { desiredDescription: "", nextAllocation: "", allocStates: null };
  const indexes = { modifyIndex: 0, allocModifyIndex: 0, modifyTimeMs: 0 };
  const health = [deploymentStatus?.healthy, deploymentStatus?.canary];
  const end = hasEnded(clientStatus) ? clientStatus : "";
  return JSON.stringify([
    { ...rest, ...notes, ...decisions, ...indexes },
    job?.version,
    job?.jobModifyIndex,
    health,
    end,
  ]);
}
