import { type Evaluation, newEvaluation, RescheduleEvent, rescheduleEventsAfter, RescheduleTracker } from "#core/model";
import { empty } from "#core/schema";
import { type GroupVersion, isBroken, nextAttemptAt, rescheduleEventsAt, type Store, transitionAt } from "#core/store";
import { updateKind } from "./changes.ts";
import type { Rollout } from "./rollout.ts";

/** An allocation whose replacement is due within this time is replaced now, which saves a follow-up evaluation. */
const SOON_MS = 1000;
/** Allocations that are due within this time of each other are replaced together. */
const WINDOW_MS = 5000;

/** The evaluation that is being processed, and the time of its decisions. */
export interface Moment {
  readonly evalId: string;
  readonly nowMs: number;
}

/** A broken allocation that will be replaced later. */
export interface Delayed {
  readonly slot: number;
  readonly dueMs: number;
}

export interface Broken {
  /** The slots of the allocations that are replaced now. */
  readonly now: ReadonlySet<number>;
  readonly later: readonly Delayed[];
}

/** Finds the broken allocations among `slots` that the `reschedule` block of their group replaces, now or later. */
export function findBroken(
  store: Store,
  slots: readonly number[],
  { evalId, nowMs }: Moment,
  rollout: Rollout | undefined,
): Broken {
  const now = new Set<number>();
  const later: Delayed[] = [];
  const isHeld = holdFinder(store, rollout);
  for (const slot of slots) {
    if (!isBroken(store, slot)) continue;
    if (store.controlAt(slot).desiredTransition?.forceReschedule) now.add(slot);
    if (now.has(slot) || isHeld(slot)) continue;
    const next = nextAttemptAt(store, slot);
    if (!next) continue;
    const followUp = followUpAt(store, slot);
    // Never wait longer than the full delay. A clock that was ahead may have recorded a failure time in the future.
    const dueMs = followUp?.waitUntilMs ?? Math.ceil(Math.min(next.dueMs, nowMs + next.delayNs / 1e6));
    if (followUp?.id === evalId || dueMs <= nowMs + SOON_MS) now.add(slot);
    else later.push({ slot, dueMs });
  }
  return { now, later };
}

/**
 * Returns a function that says whether a failed or paused deployment keeps an allocation from being rescheduled. That
 * applies only to allocations that the deployment has started with other tasks than those of the stable version.
 * Otherwise a service would shrink with every crash after a failed scale-up.
 */
function holdFinder(store: Store, rollout: Rollout | undefined): (slot: number) => boolean {
  const deployment = rollout?.deployment;
  if (deployment?.status !== "failed" && deployment?.status !== "paused") return () => false;
  const { columns } = store.allocations;
  const stable = store.versionsOf(deployment.namespace, deployment.jobId).find((job) => job.stable && !job.stop);
  const verdicts = new Map<GroupVersion, boolean>();
  return (slot) => {
    if (columns.deployment.get(slot) !== rollout?.number || columns.createIndex.get(slot) < deployment.createIndex)
      return false;
    const version = store.allocations.versionAt(slot);
    const isNew =
      verdicts.get(version) ?? (!stable || updateKind(stable, version.job, version.group.name) === "destructive");
    verdicts.set(version, isNew);
    return isNew;
  };
}

/** Returns the evaluation that was created to replace a broken allocation. */
function followUpAt(store: Store, slot: number): Evaluation | undefined {
  const { followupEvalId } = store.controlAt(slot);
  const followUp = followupEvalId === "" ? undefined : store.evaluations.get(followupEvalId);
  return followUp?.status === "canceled" ? undefined : followUp;
}

/** Allocations that the same evaluation will replace. */
export interface Postponement {
  readonly evalId: string;
  readonly slots: readonly number[];
}

export interface FollowUps {
  /** The new follow-up evaluations, and the earlier ones that are canceled because no allocation waits for them. */
  readonly evaluations: readonly Evaluation[];
  /** The allocations whose follow-up evaluation changes. */
  readonly postponed: readonly Postponement[];
}

export interface FollowUpOrigin {
  readonly evaluation: Evaluation;
  readonly nowMs: number;
  readonly newId: () => string;
}

/**
 * Gives every delayed allocation an evaluation that will replace it. `slots` are all allocations of the job. A pending
 * follow-up evaluation is canceled if no delayed allocation waits for it any more.
 */
export function planFollowUps(
  store: Store,
  slots: readonly number[],
  delayed: readonly Delayed[],
  origin: FollowUpOrigin,
): FollowUps {
  const known = pendingFollowUps(store, slots, origin.evaluation.id);
  const kept = new Set(delayed.map(({ slot }) => known.get(slot)).filter((each) => each !== undefined));
  const unassigned = delayed.filter(({ slot }) => !known.has(slot));
  const { created, postponed } = assign(unassigned, [...kept], origin);
  const statusDescription = "no allocation waits for this evaluation any more";
  const needless = [...new Set(known.values())].filter((each) => !kept.has(each));
  const canceled = needless.map(
    (each): Evaluation => ({ ...each, status: "canceled", statusDescription, modifyTimeMs: origin.nowMs }),
  );
  return { evaluations: [...created, ...canceled], postponed };
}

/** Returns the evaluations for which broken allocations wait, by the slots of the allocations. */
function pendingFollowUps(store: Store, slots: readonly number[], evalId: string): ReadonlyMap<number, Evaluation> {
  const found = new Map<number, Evaluation>();
  for (const slot of slots) {
    const followUp = isBroken(store, slot) ? followUpAt(store, slot) : undefined;
    if (followUp?.status === "pending" && followUp.id !== evalId) found.set(slot, followUp);
  }
  return found;
}

/** Assigns allocations to evaluations that are due at the right time, and creates those that are missing. */
function assign(
  delayed: readonly Delayed[],
  kept: readonly Evaluation[],
  { evaluation, nowMs, newId }: FollowUpOrigin,
): { readonly created: readonly Evaluation[]; readonly postponed: readonly Postponement[] } {
  const secondOf = (timeMs: number): number => Math.floor(timeMs / SOON_MS);
  const bySecond = new Map(kept.map((each) => [secondOf(each.waitUntilMs), each]));
  const created: Evaluation[] = [];
  const postponed = new Map<string, number[]>();
  for (const { slot, dueMs } of delayed.toSorted((left, right) => left.dueMs - right.dueMs)) {
    const last = created.at(-1);
    let followUp = last && dueMs < last.waitUntilMs + WINDOW_MS ? last : bySecond.get(secondOf(dueMs));
    if (!followUp) {
      followUp = followUpOf(evaluation, { id: newId(), nowMs }, dueMs);
      created.push(followUp);
    }
    const together = postponed.get(followUp.id) ?? [];
    together.push(slot);
    postponed.set(followUp.id, together);
  }
  return { created, postponed: [...postponed].map(([evalId, slots]) => ({ evalId, slots })) };
}

function followUpOf(
  evaluation: Evaluation,
  origin: { readonly id: string; readonly nowMs: number },
  waitUntilMs: number,
): Evaluation {
  const { jobId: id, jobModifyIndex } = evaluation;
  return newEvaluation({ ...evaluation, id }, "alloc-failure", origin, {
    jobModifyIndex,
    waitUntilMs,
    previousEval: evaluation.id,
    statusDescription: "created for delayed rescheduling",
  });
}

/**
 * Returns the reschedule attempts that a replacement inherits. An allocation that was lost with its node passes them on
 * too, so that losing a node does not reset the count.
 */
export function trackerAfter(store: Store, previous: number, nowMs: number): RescheduleTracker | null {
  const { allocations, nodes } = store;
  const { reschedulePolicy: policy } = allocations.versionAt(previous).group;
  const events = rescheduleEventsAt(store, previous);
  const hasFailed = allocations.clientAt(previous) === "failed" || allocations.healthAt(previous) === "unhealthy";
  if (!policy || !(hasFailed || transitionAt(store, previous)?.reschedule))
    return events.length === 0 ? null : empty(RescheduleTracker, { events, lastReschedule: "ok" });
  const event = empty(RescheduleEvent, {
    rescheduleTimeMs: nowMs,
    prevAllocId: allocations.idAt(previous),
    prevNodeId: nodes.idAt(allocations.columns.node.get(previous)),
    delayNs: nextAttemptAt(store, previous)?.delayNs ?? policy.delayNs,
  });
  return empty(RescheduleTracker, { events: rescheduleEventsAfter(policy, events, event), lastReschedule: "ok" });
}
