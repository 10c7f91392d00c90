import { isSameVersion, type Job, type TaskGroup } from "#core/model";
import { groupOf, isOutOfReach, lacksReplacement, stopReasons, type Store, worksFromMs } from "#core/store";
import { type Reunion, reunite } from "./absence.ts";
import type { Baseline } from "./baseline.ts";
import { noCanaries, planCanaries } from "./canaries.ts";
import { type UpdateKind, updateKind } from "./changes.ts";
import { Departures } from "./departures.ts";
import { freeNames, ownNamesFirst } from "./names.ts";
import type { Place } from "./placements.ts";
import { type Delayed, findBroken, type Moment } from "./reschedule.ts";
import type { Residence } from "./residence.ts";
import { hasRollout, isOnTrial, type Pace, paceOf, type Rollout, unlimited } from "./rollout.ts";
import { withoutPauses } from "./steps.ts";
import { type Stop, stopOf } from "./stops.ts";

/** The changes to the allocations of one group. Allocations are named by their slots. */
export interface GroupPlan {
  readonly group: TaskGroup;
  readonly place: readonly Place[];
  /** The canaries and baseline allocations to place. An entry is for the baseline if its `job` is set. */
  readonly canaries: readonly Place[];
  readonly stop: readonly Stop[];
  readonly inPlace: readonly number[];
  /** Broken allocations that will be replaced later. */
  readonly delayed: readonly Delayed[];
  /** The number of broken allocations that are replaced now. */
  readonly rescheduled: number;
  /** Allocations that are stopped and replaced by new ones with the same names. */
  readonly destructive: readonly number[];
  /**
   * The number of allocations that stay as they are, including those that a rollout will replace later. Finished
   * allocations of a batch job count too.
   */
  readonly ignored: number;
  /** Allocations that become unknown, because their node cannot be reached. Their tasks may still run. */
  readonly absent: readonly number[];
  /** Allocations that resume because their node has reconnected. */
  readonly resumed: readonly number[];
  /** The number of canaries that a rollout of this version has in the group. */
  readonly desiredCanaries: number;
  readonly baseline?: Baseline | undefined;
}

/** The context that is shared by the reconciliation of all groups of a job. */
export interface Circumstances extends Moment {
  readonly residence: Residence;
  /** Whether an allocation has completed work that the job asks for. */
  readonly isDone: (slot: number) => boolean;
}

/**
 * Compares the allocations of a group with what the job asks for. The rollout of a service job limits how many
 * allocations the new version may replace.
 */
export function reconcileGroup(
  store: Store,
  job: Job,
  group: TaskGroup,
  slots: readonly number[],
  moment: Circumstances,
  rollout?: Rollout,
): GroupPlan {
  const kindOf = kindFinder(job, group);
  const isStep = (slot: number): boolean => kindOf(store.allocations.jobAt(slot)) === "destructive";
  const isCanary = (slot: number): boolean => rollout !== undefined && isOnTrial(rollout, slot);
  const holders = withFinishedWork(store, holdersAmong(store, job, slots, moment), slots, moment);
  const reunion = reunite(store, slots, holders, { ...moment, group, isOutdated: isStep, isCanary });
  const kept = keptAfter(holders, reunion);
  const broken = findBroken(store, kept, moment, rollout);
  const departures = new Departures(store, broken, moment.nowMs);
  const regular = kept.filter((slot) => !isCanary(slot));
  const moving = regular.filter((slot) => departures.leaves(slot));
  const there = regular.filter((slot) => !departures.leaves(slot)).toSorted(byNameAndVersion(store));
  const redundant = new Set([...(rollout ? duplicatesIn(store, there) : []), ...scaledAway(store, group, there)]);
  const here = redundant.size === 0 ? there : there.filter((slot) => !redundant.has(slot));
  const staying = here.slice(0, group.count);
  // A service job also stops surplus allocations that have failed, or they would still appear to belong to the job.
  const surplus = [...redundant, ...here.slice(group.count)].filter(
    (slot) => rollout || store.allocations.isLiveAt(slot),
  );
  const sorted = withoutPauses(moment.residence.sort(group, sortByUpdate(store, job, staying, kindOf)));
  const used = new Set(staying.map((slot) => store.allocations.columns.nameIndex.get(slot)));
  const names = freeNames(Math.max(0, group.count - staying.length), used);
  const left = names.length > moving.length ? leftBehind(store, job, slots, rollout) : [];
  const previous = [...moving, ...left].slice(0, names.length);
  const now = {
    here: staying,
    outdated: sorted.destructive.concat(previous.filter(isStep)),
    joining: sorted["in-place"].filter((slot) => store.allocations.healthAt(slot) !== "healthy").length,
  };
  const pace = rollout ? paceOf(store, job, group, rollout, now) : unlimited;
  const filled = fillNames(store, { names, previous, isStep, pace });
  const destructive = worstFirst(store, sorted.destructive, moment.nowMs).slice(0, filled.replaceable);
  const canaries = rollout ? planCanaries(store, kept, { group, rollout, pace, departures }) : noCanaries;
  const waiting = sorted.destructive.length - destructive.length + canaries.staying.length;
  const remaining = without([...staying, ...canaries.staying], destructive);
  const occupied = new Set(reunion.away.length > 0 ? [...used, ...names] : []);
  const isWanted = (slot: number): boolean =>
    isCanary(slot) ? canaries.isWanted(slot) : occupied.has(store.allocations.columns.nameIndex.get(slot));
  const away = reunion.away.filter(isWanted);
  // After a scale-down, more allocations may leave than there are names to fill. The rest are not replaced.
  const replaced = moving.slice(0, names.length);
  const notNeeded = [...moving.slice(names.length), ...surplus, ...reunion.away.filter((slot) => !isWanted(slot))];
  return {
    group,
    place: filled.place,
    canaries: canaries.place,
    stop: [
      ...departures.stops(replaced),
      ...notNeeded.map((slot) => stopOf(store, slot, stopReasons.notNeeded)),
      ...canaries.stop,
      ...reunionStops(store, reunion),
    ],
    inPlace: sorted["in-place"],
    delayed: broken.later.filter(({ slot }) => remaining.has(slot)),
    rescheduled: broken.now.size,
    destructive,
    ignored: sorted.none.length + waiting + (job.type === "batch" ? slots.length - kept.length : away.length),
    absent: departures.newlyAbsent([...replaced, ...remaining, ...canaries.moving, ...away]),
    resumed: reunion.resumed,
    desiredCanaries: pace.canaries,
    baseline: pace.baseline,
  };
}

function without(slots: readonly number[], removed: readonly number[]): Set<number> {
  const rest = new Set(slots);
  for (const slot of removed) rest.delete(slot);
  return rest;
}

function reunionStops(store: Store, { needless, lost }: Reunion): Stop[] {
  return [
    ...needless.map((slot) => stopOf(store, slot, stopReasons.reunited)),
    ...lost.map((slot) => stopOf(store, slot, stopReasons.lost)),
  ];
}

/** Returns the allocations that keep their names after choosing between reconnected ones and their replacements. */
function keptAfter(holders: readonly number[], { resumed, needless }: Reunion): readonly number[] {
  if (resumed.length + needless.length === 0) return holders;
  const leaving = new Set(needless);
  return [...holders, ...resumed].filter((slot) => !leaving.has(slot));
}

/** Finds all but the last of the allocations that share a name. Promoting a canary leaves such duplicates behind. */
function duplicatesIn({ allocations: { columns } }: Store, ordered: readonly number[]): Set<number> {
  const duplicates = new Set<number>();
  for (const [at, slot] of ordered.entries()) {
    const next = ordered[at + 1];
    if (next !== undefined && columns.nameIndex.get(next) === columns.nameIndex.get(slot)) duplicates.add(slot);
  }
  return duplicates;
}

/**
 * Finds the allocations whose indexes a lower count has removed. They cannot stand in for a missing allocation with a
 * lower index, because the index selects volumes and the share of the work. An index that was already beyond the count
 * of its own version belongs to such a stand-in from an earlier release of Drover, or to a canary, and may stay.
 */
function scaledAway({ allocations }: Store, { count }: TaskGroup, slots: readonly number[]): number[] {
  return slots.filter((slot) => {
    const nameIndex = allocations.columns.nameIndex.get(slot);
    return nameIndex >= count && nameIndex < allocations.versionAt(slot).group.count;
  });
}

/** Finds the allocations of one group whose replacements have found no room yet. The newest come first. */
export function leftBehind(store: Store, job: Job, slots: readonly number[], rollout: Rollout | undefined): number[] {
  const { allocations } = store;
  const left = slots.filter((slot) => lacksReplacement(store, slot)).reverse();
  if (!rollout || left[0] === undefined) return left;
  const firstVersion = firstVersionInUse(store, job, allocations.groupAt(left[0]));
  const isRetired = (slot: number): boolean =>
    allocations.jobAt(slot).createIndex !== job.createIndex || allocations.jobAt(slot).version < firstVersion;
  // Old instances survive a stop if the job is registered again before the scheduler has seen that stop.
  const hasSurvivors = slots.some(
    (slot) => isRetired(slot) && allocations.isLiveAt(slot) && holdsName(store, job, slot),
  );
  return left.filter((slot) => !isOnTrial(rollout, slot) && (hasSurvivors || !isRetired(slot)));
}

/** Returns the latest version that has retired all earlier ones, by stopping the group or by completing its rollout. */
function firstVersionInUse(store: Store, { namespace, id }: Job, name: string): number {
  const retiring = store.versionsOf(namespace, id).find((job) => {
    const group = groupOf(job, name);
    return job.stop || !group || group.count === 0 || (job.stable && hasRollout(job, group));
  });
  return retiring?.version ?? 0;
}

interface Missing {
  readonly names: readonly number[];
  /** The slots of the allocations that previously had these names, if any. */
  readonly previous: readonly number[];
  /** Whether the new version differs so much from an allocation that replacing it is a step of the rollout. */
  readonly isStep: (slot: number) => boolean;
  readonly pace: Pace;
}

/**
 * Plans a new allocation for each missing name. If the rollout allows no further replacement, lost allocations of an
 * earlier version start again in that version.
 */
function fillNames(
  store: Store,
  { names, previous, isStep, pace }: Missing,
): { readonly place: readonly Place[]; readonly replaceable: number } {
  // Lost allocations of the new version are always replaced. They count against the limit, as they are not healthy yet.
  let replaceable = Math.max(0, pace.replaceable - previous.filter((slot) => !isStep(slot)).length);
  const place: Place[] = [];
  for (const [at, nameIndex] of ownNamesFirst(store, names, previous).entries()) {
    const slot = previous[at];
    if (slot === undefined) {
      if (pace.mayGrow) place.push({ nameIndex, previous: slot });
    } else if (!isStep(slot)) place.push({ nameIndex, previous: slot });
    else if (replaceable > 0) {
      replaceable--;
      place.push({ nameIndex, previous: slot });
    } else {
      const before = store.allocations.jobAt(slot);
      place.push({ nameIndex, previous: slot, job: isStored(store, before) ? before : undefined });
    }
  }
  return { place, replaceable };
}

/** Whether new allocations can still run this version of a job. They cannot if the job was purged. */
function isStored(store: Store, { namespace, id, version, createIndex }: Job): boolean {
  return store.jobVersion(namespace, id, version)?.createIndex === createIndex;
}

/** Sorts allocations from broken to healthy, which is the order in which a rollout replaces them. */
export function worstFirst(store: Store, slots: readonly number[], nowMs: number): number[] {
  const { allocations } = store;
  const ranks = { ended: 0, down: 1, unhealthy: 2, restarted: 3, undecided: 4, healthy: 5 };
  const rankOf = (slot: number): number => {
    if (!allocations.isLiveAt(slot)) return ranks.ended;
    const fromMs = worksFromMs(store, slot, allocations.versionAt(slot).group.update?.minHealthyTimeNs);
    if (fromMs === Infinity || isOutOfReach(store, slot)) return ranks.down;
    return Math.min(ranks[allocations.healthAt(slot)], fromMs > nowMs ? ranks.restarted : ranks.healthy);
  };
  const ranked = slots.map((slot) => ({ slot, rank: rankOf(slot) }));
  return ranked.sort((left, right) => left.rank - right.rank).map(({ slot }) => slot);
}

/**
 * Returns the allocations that occupy the names of a group. A finished batch allocation gives up its name if the job
 * now asks for different work. It also does so if a newer allocation has the same name, because a change of work cannot
 * be detected once the job versions in between have been deleted.
 */
function holdersAmong(store: Store, job: Job, slots: readonly number[], { isDone }: Circumstances): number[] {
  const { allocations } = store;
  const holders = slots.filter(
    (slot) => holdsName(store, job, slot) && (!isFinished(store, job, slot) || isDone(slot)),
  );
  const isEarlier = (slot: number): boolean => isDone(slot) && !isSameVersion(allocations.jobAt(slot), job);
  if (!holders.some(isEarlier)) return holders;
  const nameOf = (slot: number): number => allocations.columns.nameIndex.get(slot);
  const newest = new Map(holders.toSorted(byNameAndVersion(store)).map((slot) => [nameOf(slot), slot]));
  return holders.filter((slot) => !isEarlier(slot) || newest.get(nameOf(slot)) === slot);
}

/**
 * Gives the names that would get a new allocation back to stopped allocations that turn out to have done their work.
 * This happens if the node reported too late, and the replacement has found no room or has to leave its node too.
 */
function withFinishedWork(
  store: Store,
  holders: readonly number[],
  slots: readonly number[],
  { isDone, nowMs }: Circumstances,
): readonly number[] {
  const { allocations } = store;
  const finished = slots.filter((slot) => allocations.desiredAt(slot) !== "run" && isDone(slot));
  if (finished.length === 0) return holders;
  const nameOf = (slot: number): number => allocations.columns.nameIndex.get(slot);
  const byName = new Map(finished.map((slot) => [nameOf(slot), slot]));
  const departures = new Departures(store, { now: new Set(), later: [] }, nowMs);
  for (const slot of holders) if (!departures.leaves(slot)) byName.delete(nameOf(slot));
  return [...holders, ...byName.values()];
}

/**
 * Whether an allocation still occupies its name, so that no new one is needed for it. This is true for live
 * allocations, for finished ones of a batch job, and for failed ones, which only the reschedule policy or a new version
 * of the job may replace.
 */
export function holdsName({ allocations }: Store, job: Job, slot: number): boolean {
  if (allocations.desiredAt(slot) !== "run" || allocations.columns.isReplaced.get(slot) === 1) return false;
  const client = allocations.clientAt(slot);
  if (client === "lost") return false;
  return client !== "complete" || job.type === "batch";
}

/** Version and health count before age, because an old instance may have been replaced after its canary was placed. */
function byNameAndVersion({ allocations }: Store): (left: number, right: number) => number {
  const { columns } = allocations;
  const healthOf = (slot: number): number => Number(allocations.healthAt(slot) === "healthy");
  return (left, right) =>
    columns.nameIndex.get(left) - columns.nameIndex.get(right) ||
    allocations.jobAt(left).createIndex - allocations.jobAt(right).createIndex ||
    allocations.jobAt(left).version - allocations.jobAt(right).version ||
    healthOf(left) - healthOf(right) ||
    columns.createIndex.get(left) - columns.createIndex.get(right);
}

export function sortByUpdate(
  store: Store,
  job: Job,
  staying: readonly number[],
  kindOf: (before: Job) => UpdateKind,
): Record<UpdateKind, number[]> {
  const sorted: Record<UpdateKind, number[]> = { none: [], "in-place": [], destructive: [] };
  for (const slot of staying) {
    const kind = kindOf(store.allocations.jobAt(slot));
    sorted[isFinished(store, job, slot) ? "none" : kindForState(store, slot, kind)].push(slot);
  }
  return sorted;
}

/**
 * Turns an in-place update into a destructive one if the allocation is broken. A failed allocation has no running tasks
 * to update, and an unhealthy one gets a new chance by being replaced.
 */
function kindForState({ allocations }: Store, slot: number, kind: UpdateKind): UpdateKind {
  const isBroken = allocations.clientAt(slot) === "failed" || allocations.healthAt(slot) === "unhealthy";
  return kind === "in-place" && isBroken ? "destructive" : kind;
}

/** Returns a function that compares earlier versions of the job with this one. Each version is compared only once. */
export function kindFinder(job: Job, group: TaskGroup): (before: Job) => UpdateKind {
  const kinds = new Map<Job, UpdateKind>();
  return (before) => {
    const kind = kinds.get(before) ?? (isSameVersion(before, job) ? "none" : updateKind(before, job, group.name));
    kinds.set(before, kind);
    return kind;
  };
}

/**
 * Whether a batch allocation has finished its work. A new job version does not change such an allocation, because it
 * records a past run. A stopped allocation holds a name only if its work is finished.
 */
function isFinished({ allocations }: Store, job: Job, slot: number): boolean {
  return job.type === "batch" && (allocations.clientAt(slot) === "complete" || allocations.desiredAt(slot) !== "run");
}
