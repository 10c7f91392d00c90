import type { Job } from "#core/model";
import type { Store } from "./store.ts";

/** Whether `prohibit_overlap` prevents a launch of a periodic job now, because an earlier one has not ended. */
export function wouldOverlap(store: Store, { namespace, id, periodic }: Job): boolean {
  const { pending = 0, running = 0 } = store.summary(namespace, id)?.children ?? {};
  return periodic?.prohibitOverlap === true && pending + running > 0;
}
