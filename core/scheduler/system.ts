import { isSameVersion, type Job, type TaskGroup } from "#core/model";
import { isDiskAwaited, stopReasons, type Store } from "#core/store";
import { whereaboutsOf } from "./absence.ts";
import { Departures } from "./departures.ts";
import { type Circumstances, type GroupPlan, kindFinder, sortByUpdate, worstFirst } from "./reconcile.ts";
import { findBroken } from "./reschedule.ts";
import type { Rollout } from "./rollout.ts";
import { eachInSteps, filterInSteps, type Steps } from "./steps.ts";
import { type Stop, stopOf } from "./stops.ts";
import { type SystemPace, systemPaceOf } from "./system-pace.ts";

/** A node on which a system job needs an allocation, and the allocation there that it replaces, if any. */
export interface NodePlace {
  readonly node: number;
  readonly previous?: number | undefined;
  /** An allocation that left the node before this plan, and whose sticky disk the new one takes over. */
  readonly diskOwner?: number | undefined;
}

/** The changes to a group of a system job, which has one allocation on every node that suits it. */
export interface SystemGroupPlan extends GroupPlan {
  readonly pace: SystemPace;
  /** The nodes that should run the group but do not. They get `pace.earlierVersion` if there is one. */
  readonly missing: readonly NodePlace[];
  /** The nodes whose allocation the new version replaces now. */
  readonly steps: readonly NodePlace[];
  /** The allocations that are replaced later. One moves up whenever a node in `steps` refuses the new version. */
  readonly waiting: readonly number[];
  /** Whether the group runs, but no node suits its new version. */
  readonly isStranded: boolean;
  /** The number of allocations that must be healthy for the rollout to be complete. */
  readonly total: number;
}

export interface SystemGroup {
  readonly store: Store;
  readonly job: Job;
  readonly group: TaskGroup;
  /** The slots of all allocations of the group. */
  readonly slots: readonly number[];
  /** The slots of the nodes that may get new allocations of the job. */
  readonly candidates: ReadonlySet<number>;
  readonly moment: Circumstances;
  readonly rollout: Rollout | undefined;
}

/** Plans one allocation of the group on every node that may run it, and stops the allocations on other nodes. */
export function* systemGroupPlan(input: SystemGroup): Steps<SystemGroupPlan> {
  const { store, group, candidates, moment } = input;
  const nodeOf = (slot: number): number => store.allocations.columns.node.get(slot);
  const placeOf = (previous: number): NodePlace => ({ node: nodeOf(previous), previous });
  const { here, away, stop, absent } = yield* residentsOf(input);
  yield;
  const { current, inPlace, changed } = yield* compareVersions(input, here);
  yield;
  const suits = moment.residence.suitability(group);
  const { vacant, interrupted } = yield* vacanciesOf(input, new Set([...here, ...away].map(nodeOf)), suits);
  const unsuited = new Set(yield* filterInSteps(changed, (slot) => !suits(nodeOf(slot))));
  const mayRecover = moment.residence.recoverability(group);
  const misplaced = new Set(yield* filterInSteps([...unsuited], (slot) => !mayRecover(slot)));
  const isStranded = here.length > 0 && unsuited.size === here.length && vacant.length + interrupted.length === 0;
  // A node that is ineligible or has a fault gets no new allocation, so it keeps the old one until that is over.
  const outdated = changed.filter((slot) => (unsuited.has(slot) ? isStranded : candidates.has(nodeOf(slot))));
  const due = [...interrupted, ...inReplacementOrder(input, outdated)];
  yield;
  const pace = systemPaceOf(input, { current, away, inPlace, due });
  yield;
  const destructive = due.slice(interrupted.length, pace.replaceable);
  const unneeded = pace.isProceeding && !isStranded ? [...misplaced] : [];
  const refilled = [...interrupted.slice(pace.replaceable), ...pace.withdrawn].map(placeOf);
  const leaving = new Map(stop.map(({ slot }) => [nodeOf(slot), slot]));
  const diskOwners = yield* diskOwnersOn(input, new Set(vacant));
  const empty = vacant.map((node) => ({ node, previous: leaving.get(node), diskOwner: diskOwners.get(node) }));
  // If too few old allocations are left to become canaries, for example after a reboot, empty nodes get them.
  const fresh = empty.splice(0, pace.canaries > 0 ? Math.max(0, pace.replaceable - due.length) : 0);
  const stopped = [...unneeded, ...pace.withdrawn];
  return {
    group,
    place: [],
    canaries: [],
    stop: [...stop, ...stopped.map((slot) => notNeeded(store, slot))],
    inPlace,
    delayed: [],
    rescheduled: 0,
    destructive,
    ignored: here.length + away.length - inPlace.length - destructive.length - stopped.length,
    absent,
    resumed: [],
    desiredCanaries: pace.canaries,
    pace,
    missing: pace.mayGrow ? [...refilled, ...empty] : [],
    steps: [...due.slice(0, pace.replaceable).map(placeOf), ...fresh],
    waiting: due.slice(interrupted.length + destructive.length),
    isStranded,
    total: pace.members + inPlace.length + due.length + vacant.length,
  };
}

/** Finds the latest allocation that has left a sticky disk on each of `nodes`, for example because of a drain. */
function* diskOwnersOn({ store, slots }: SystemGroup, nodes: ReadonlySet<number>): Steps<ReadonlyMap<number, number>> {
  const { node, isReplaced, createIndex } = store.allocations.columns;
  const owners = yield* filterInSteps(
    slots,
    (slot) => nodes.has(node.get(slot)) && isReplaced.get(slot) === 0 && isDiskAwaited(store, slot),
  );
  owners.sort((left, right) => createIndex.get(left) - createIndex.get(right));
  return new Map(owners.map((slot) => [node.get(slot), slot]));
}

/** The canaries of earlier rollouts go first. Otherwise each new version would leave more nodes with an unpromoted one. */
function inReplacementOrder({ store, moment, rollout }: SystemGroup, slots: readonly number[]): number[] {
  const rankOf = (slot: number): number => (rollout?.canaries.has(slot) ? 0 : 1);
  return worstFirst(store, slots, moment.nowMs).sort((left, right) => rankOf(left) - rankOf(right));
}

/**
 * Whether an allocation of a system job is the one that its node should have, so that the node needs no other. This includes
 * a failed one, because its replacement would most likely fail on the same node again, in an endless loop.
 */
export function covers({ allocations }: Store, job: Job, slot: number): boolean {
  if (allocations.desiredAt(slot) !== "run") return false;
  const client = allocations.clientAt(slot);
  if (client !== "complete") return client !== "lost";
  return job.type === "sysbatch" && isSameVersion(allocations.jobAt(slot), job);
}

interface Residents {
  readonly here: readonly number[];
  /** The allocations that wait for their nodes to come back. */
  readonly away: readonly number[];
  /** The allocations in `away` that are not marked as unknown yet. */
  readonly absent: readonly number[];
  readonly stop: readonly Stop[];
}

/** Finds the allocation of each node, and stops those that cannot stay whichever version they run. */
function* residentsOf({ store, job, group, slots, candidates, moment, rollout }: SystemGroup): Steps<Residents> {
  const { allocations } = store;
  const { node, createIndex } = allocations.columns;
  const holders = yield* filterInSteps(slots, (slot) => covers(store, job, slot));
  holders.sort((left, right) => createIndex.get(left) - createIndex.get(right));
  const newest = new Map(holders.map((slot) => [node.get(slot), slot]));
  yield;
  const departures = new Departures(store, findBroken(store, holders, moment, rollout), moment.nowMs);
  const [here, away, stop]: [number[], number[], Stop[]] = [[], [], []];
  yield* eachInSteps(holders, (slot) => {
    const isLive = allocations.isLiveAt(slot);
    // Stop an ended allocation while its node is down or ineligible. The node may get repaired, and then gets a new
    // allocation when it is back.
    const isForgiven = job.type === "system" && !isLive && !candidates.has(node.get(slot));
    if (group.count === 0 || isForgiven || newest.get(node.get(slot)) !== slot) stop.push(notNeeded(store, slot));
    else if (departures.leaves(slot) && !departures.mayReturn(slot)) stop.push(...departures.stops([slot]));
    else if (isLive && whereaboutsOf(store, slot, moment.nowMs) !== "here") away.push(slot);
    else here.push(slot);
  });
  return { here, away, stop, absent: departures.newlyAbsent(away) };
}

/** Stops an allocation. One that has ended keeps its status even if its node is lost. */
function notNeeded(store: Store, slot: number): Stop {
  const stop = stopOf(store, slot, stopReasons.notNeeded);
  return store.allocations.isLiveAt(slot) ? stop : { ...stop, clientStatus: null };
}

/**
 * Sorts allocations by the update that they need. A canary of an earlier rollout is never updated in place, because it
 * would remain a canary that nobody can promote.
 */
function* compareVersions(
  { store, job, group, moment, rollout }: SystemGroup,
  here: readonly number[],
): Steps<Readonly<Record<"current" | "inPlace" | "changed", readonly number[]>>> {
  const sorted = yield* moment.residence.sort(group, sortByUpdate(store, job, here, kindFinder(job, group)));
  const isCanary = (slot: number): boolean => rollout?.canaries.has(slot) ?? false;
  return {
    current: sorted.none,
    inPlace: sorted["in-place"].filter((slot) => !isCanary(slot)),
    changed: [...sorted["in-place"].filter(isCanary), ...sorted.destructive],
  };
}

/**
 * Finds the suitable nodes that have no allocation. On some of them, a step of the rollout was interrupted after the
 * old allocation was stopped, for example by a crash of the leader. `interrupted` lists these allocations, and `vacant`
 * the other nodes.
 */
function* vacanciesOf(
  { store, group, slots, candidates }: SystemGroup,
  covered: ReadonlySet<number>,
  suits: (node: number) => boolean,
): Steps<Readonly<Record<"vacant" | "interrupted", readonly number[]>>> {
  const { columns } = store.allocations;
  const vacant = new Set(
    group.count === 0 ? [] : yield* filterInSteps([...candidates], (node) => !covered.has(node) && suits(node)),
  );
  const interrupted: number[] = [];
  yield* eachInSteps(slots, (slot) => {
    if (!vacant.has(columns.node.get(slot)) || columns.isReplaced.get(slot) === 1) return;
    if (store.controlAt(slot).desiredDescription !== stopReasons.updated) return;
    vacant.delete(columns.node.get(slot));
    interrupted.push(slot);
  });
  return { vacant: [...vacant], interrupted };
}
