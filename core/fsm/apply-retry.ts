import { ok, type Result } from "#core/base";
import { DesiredTransition } from "#core/model";
import { empty } from "#core/schema";
import { isBroken } from "#core/store";
import { putEvaluations } from "./apply-evaluations.ts";
import type { EvaluationUpdate } from "./commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

/**
 * Stores evaluations, and marks the failed allocations of their jobs for immediate rescheduling, even if no reschedule
 * attempt is left.
 */
export function applyForcedRetry(applying: Applying, { evaluations }: EvaluationUpdate): Result<Outcome> {
  const { store, timeMs } = applying;
  const slots = (evaluations ?? []).flatMap(({ namespace, jobId }) => store.allocations.ofJob(namespace, jobId));
  for (const slot of slots) {
    if (store.allocations.clientAt(slot) !== "failed" || !isBroken(store, slot)) continue;
    const before = store.controlAt(slot).desiredTransition ?? empty(DesiredTransition);
    store.changeAllocationControl(slot, { desiredTransition: { ...before, forceReschedule: true } });
    store.setAllocationStatuses(slot, "desired", { desired: "run", client: "failed", timeMs });
  }
  putEvaluations(applying, evaluations);
  return ok({});
}
