import { hasEnded, hasFinishedWork, isBatchJob, isSilent, type TaskGroup } from "#core/model";
import { absenceEndMs, absenceRules, isMigrating, readAllocation, type Store, worksFromMs } from "#core/store";

/**
 * Says where an allocation is. It is `absent` while its node cannot be reached and its `disconnect` block still waits
 * for the node. It is `returning` when the node has reconnected and has not reported the allocation yet.
 */
export type Whereabouts = "here" | "absent" | "returning" | "lost";

export function whereaboutsOf(store: Store, slot: number, nowMs: number): Whereabouts {
  const { allocations, nodes } = store;
  const node = nodes.at(allocations.columns.node.get(slot));
  if (node === undefined) return "lost";
  if (!isSilent(node.status)) return allocations.clientAt(slot) === "unknown" ? "returning" : "here";
  const endMs = absenceEndMs(store, slot, nowMs);
  return endMs !== undefined && endMs > nowMs ? "absent" : "lost";
}

/** Whether the servers no longer wait for the silent node of an allocation. */
export function isGivenUp(store: Store, slot: number, place: Whereabouts): boolean {
  return place === "lost" || (place === "absent" && isMigrating(store, slot));
}

/** Whether another allocation takes the place of this absent one. */
export function isReplacedWhileAbsent({ allocations }: Store, slot: number): boolean {
  return absenceRules(allocations.versionAt(slot).group)?.isReplaced ?? false;
}

export interface ReunionOptions {
  readonly group: TaskGroup;
  readonly nowMs: number;
  /** Whether an allocation runs an earlier version of the job and cannot be updated in place. */
  readonly isOutdated: (slot: number) => boolean;
  readonly isCanary: (slot: number) => boolean;
  /** Whether an allocation has completed work that the job asks for. */
  readonly isDone: (slot: number) => boolean;
}

export interface Reunion {
  /** The originals that are kept instead of their replacements. */
  readonly resumed: readonly number[];
  /** The originals or replacements that must stop, because their counterpart is kept. */
  readonly needless: readonly number[];
  /** The originals that have not come back in time, were told to leave their node, or whose work was done meanwhile. */
  readonly lost: readonly number[];
  /** The originals that are still away. */
  readonly away: readonly number[];
}

const NO_REUNION: Reunion = { resumed: [], needless: [], lost: [], away: [] };

/**
 * Decides what happens to allocations that were replaced while their node could not be reached. If the node has
 * reconnected, either the original or its replacement stays. `holders` are the allocations that currently hold the
 * group's allocation names, such as `web[0]`.
 */
export function reunite(
  store: Store,
  slots: readonly number[],
  holders: readonly number[],
  options: ReunionOptions,
): Reunion {
  const { allocations } = store;
  const { columns } = allocations;
  const { isDone } = options;
  const originals = slots.filter(
    (slot) =>
      columns.isReplaced.get(slot) === 1 &&
      allocations.desiredAt(slot) === "run" &&
      (allocations.isLiveAt(slot) || isDone(slot)),
  );
  if (originals.length === 0) return NO_REUNION;
  const keyOf = (slot: number): string => `${columns.nameIndex.get(slot)} ${options.isCanary(slot)}`;
  const byName = new Map(holders.map((slot) => [keyOf(slot), slot]));
  const [resumed, needless, lost, away] = [new Set<number>(), [] as number[], [] as number[], [] as number[]];
  for (const original of originals) {
    const place = isDone(original) ? "here" : whereaboutsOf(store, original, options.nowMs);
    const holder = byName.get(keyOf(original));
    // The stop must be stored before the node returns, or the node would start the remaining tasks of the original.
    const isSuperseded = place !== "here" && holder !== undefined && isDone(holder);
    if (isSuperseded || isGivenUp(store, original, place)) lost.push(original);
    else if (place !== "here") away.push(original);
    else if (holder === undefined || isPreferred(store, original, holder, options)) {
      byName.set(keyOf(original), original);
      resumed.add(original);
      if (holder === undefined) continue;
      resumed.delete(holder);
      needless.push(holder);
    } else if (!isDone(original)) needless.push(original);
  }
  return { resumed: [...resumed], needless, lost, away };
}

/** Whether an allocation whose node has come back stays instead of its replacement. */
function isPreferred(store: Store, original: number, replacement: number, options: ReunionOptions): boolean {
  const { allocations } = store;
  const { group, nowMs, isOutdated, isDone } = options;
  // Work that is done must not be done again, whichever of the two has done it.
  if (isDone(replacement)) return false;
  if (isDone(original)) return true;
  if (isOutdated(original) && !isOutdated(replacement)) return false;
  if (isFinishing(store, replacement)) return false;
  if (isFinishing(store, original)) return true;
  if (allocations.clientAt(replacement) === "failed" || whereaboutsOf(store, replacement, nowMs) !== "here")
    return true;
  const better = betterOf(store, original, replacement);
  if (better !== undefined) return better === original;
  switch (group.disconnect?.reconcile) {
    case "keep_original":
      return true;
    case "keep_replacement":
      return false;
    case "longest_running":
      return runningSinceMs(store, original) <= runningSinceMs(store, replacement);
    default:
      return scoreOf(store, original) >= scoreOf(store, replacement);
  }
}

/** Returns the one of two allocations that is more likely to keep serving requests, if they differ in that. */
function betterOf(store: Store, original: number, replacement: number): number | undefined {
  const { allocations } = store;
  const theOneWithout = (hasFlaw: (slot: number) => boolean): number | undefined => {
    if (hasFlaw(original) === hasFlaw(replacement)) return undefined;
    return hasFlaw(original) ? replacement : original;
  };
  // A replacement that is still starting has shown neither that it works nor that it is broken.
  const hasStarted = allocations.clientAt(replacement) === "running";
  const isJudged = allocations.healthAt(replacement) !== "undecided";
  return (
    theOneWithout((slot) => isMigrating(store, slot)) ??
    theOneWithout((slot) => hasStarted && worksFromMs(store, slot) === Infinity) ??
    theOneWithout((slot) => allocations.healthAt(slot) === "unhealthy") ??
    theOneWithout((slot) => isJudged && allocations.healthAt(slot) !== "healthy")
  );
}

/** Whether a batch allocation has done its work, and only tasks such as its poststop tasks are left. */
export function isFinishing(store: Store, slot: number): boolean {
  const version = store.allocations.versionAt(slot);
  if (!isBatchJob(version.job) || hasEnded(store.allocations.clientAt(slot))) return false;
  return hasFinishedWork(version, readAllocation(store, slot).alloc.taskStates);
}

/**
 * Whether a batch allocation has done its work, and a stop would not end it any sooner. Only a poststart task that is
 * no sidecar would be cut short.
 */
export function isWindingDown(store: Store, slot: number): boolean {
  if (!isFinishing(store, slot)) return false;
  const { taskStates } = readAllocation(store, slot).alloc;
  return (store.allocations.versionAt(slot).group.tasks ?? []).every(
    ({ name, lifecycle }) =>
      lifecycle?.hook !== "poststart" || lifecycle.sidecar || taskStates?.[name]?.state === "dead",
  );
}

/** The time since which all main tasks of an allocation have been running. */
function runningSinceMs(store: Store, slot: number): number {
  const { taskStates } = readAllocation(store, slot).alloc;
  const main = (store.allocations.versionAt(slot).group.tasks ?? []).filter(({ lifecycle }) => lifecycle === null);
  const states = main.map(({ name }) => (taskStates && Object.hasOwn(taskStates, name) ? taskStates[name] : undefined));
  return Math.max(...states.map((state) => (state?.state === "running" ? (state.startedAtMs ?? Infinity) : Infinity)));
}

/** The score with which the scheduler chose the node of an allocation. */
function scoreOf(store: Store, slot: number): number {
  const { metrics, nodeId } = readAllocation(store, slot).alloc;
  return metrics?.scoreMetaData?.find((each) => each.nodeId === nodeId)?.normScore ?? 0;
}
