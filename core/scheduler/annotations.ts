import { DesiredUpdates, type PlanAnnotations } from "#core/model";
import { empty } from "#core/schema";
import { stopReasons, type Store } from "#core/store";
import type { GroupPlan } from "./reconcile.ts";
import type { Stop } from "./stops.ts";
import type { SystemGroupPlan } from "./system.ts";

export function annotationsOf(
  updates: Iterable<readonly [string, DesiredUpdates]>,
  preemptedAllocs: PlanAnnotations["preemptedAllocs"] = null,
): PlanAnnotations {
  return { desiredTgUpdates: Object.fromEntries(updates), preemptedAllocs };
}

/** Returns the number of allocations to stop in each group. It is used for groups that must stop entirely. */
export function stopCounts(
  { allocations }: Store,
  slots: readonly number[],
  stopped: readonly Stop[],
): Map<string, DesiredUpdates> {
  const counts = new Map<string, number>(slots.map((slot) => [allocations.groupAt(slot), 0]));
  for (const { slot } of stopped)
    counts.set(allocations.groupAt(slot), (counts.get(allocations.groupAt(slot)) ?? 0) + 1);
  return new Map([...counts].map(([group, stop]) => [group, empty(DesiredUpdates, { stop })]));
}

/** Counts the changes that a plan makes to a group, by kind. */
export function desiredUpdates(plan: GroupPlan | SystemGroupPlan, preemptions: number): DesiredUpdates {
  const isSystem = "pace" in plan;
  const missing = isSystem ? plan.missing.length + plan.steps.length - plan.destructive.length : 0;
  const leaving = plan.stop.filter(({ description }) => description === stopReasons.migrated).length;
  // Allocations of a system job leave a node without being replaced.
  const migrate = Math.min(leaving, plan.place.length);
  const baselines = plan.canaries.filter(({ job }) => job).length;
  return empty(DesiredUpdates, {
    ignore: plan.ignored,
    migrate,
    place: plan.place.length - migrate + missing + baselines,
    stop: plan.stop.length - migrate,
    inPlaceUpdate: plan.inPlace.length,
    destructiveUpdate: plan.destructive.length,
    canary: isSystem && plan.desiredCanaries > 0 ? plan.steps.length : plan.canaries.length - baselines,
    rescheduleNow: plan.rescheduled,
    rescheduleLater: plan.delayed.length,
    preemptions,
    disconnect: plan.absent.length,
    reconnect: plan.resumed.length,
  });
}
