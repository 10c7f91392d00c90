import type { Job } from "#core/model";
import { isNodeLost, isStillFailing, isStopping } from "./absence.ts";
import { rowKey } from "./row-table.ts";
import type { Store } from "./store.ts";

/** The number of launches whose tasks are looked at. Only forced launches can follow one that has not ended. */
const LAUNCHES_MAX = 10;

/** Whether `prohibit_overlap` prevents a launch of a periodic job now, because an earlier one has not ended. */
export function wouldOverlap(store: Store, { namespace, id, periodic }: Job): boolean {
  const { pending = 0, running = 0 } = store.summary(namespace, id)?.children ?? {};
  return periodic?.prohibitOverlap === true && pending + running > 0;
}

/**
 * Whether a job with `prohibit_overlap` has to wait for the tasks of an earlier launch. A launched job counts as ended as
 * soon as it is stopped or has failed, although its tasks may still run. A silent node will not report their end.
 */
export function isLaunchEnding(store: Store, job: Job): boolean {
  if (job.periodic?.prohibitOverlap !== true || wouldOverlap(store, job)) return false;
  const isEnding = (slot: number): boolean =>
    !isNodeLost(store, slot) && (isStopping(store, slot) || isStillFailing(store, slot));
  let examined = 0;
  for (const { id } of store.jobs.values(rowKey(job.namespace, `${job.id}/periodic-`), { isReversed: true })) {
    if (store.allocations.ofJob(job.namespace, id).some(isEnding)) return true;
    if (++examined === LAUNCHES_MAX) break;
  }
  return false;
}
