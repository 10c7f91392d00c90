import type { Job, TaskGroup } from "#core/model";
import { stopReasons, type Store } from "#core/store";
import type { Departures } from "./departures.ts";
import { freeNames, ownNamesFirst } from "./names.ts";
import type { Place } from "./placements.ts";
import { isOnTrial, type Pace, type Rollout } from "./rollout.ts";
import { type Stop, stopOf } from "./stops.ts";

/** The changes to the canaries of a group and to its baseline. */
interface CanaryChanges {
  readonly place: readonly Place[];
  readonly stop: readonly Stop[];
  readonly staying: readonly number[];
  /** The allocations that cannot stay where they are and need replacements. */
  readonly moving: readonly number[];
  /** Whether the current rollout needs an allocation. */
  readonly isWanted: (slot: number) => boolean;
}

interface Situation {
  readonly group: TaskGroup;
  readonly rollout: Rollout;
  readonly pace: Pace;
  readonly departures: Departures;
}

export const noCanaries: CanaryChanges = { place: [], stop: [], staying: [], moving: [], isWanted: () => false };

/**
 * Starts the canaries and baseline allocations that are missing, and stops those that no rollout needs any more. A
 * canary has the name of the allocation that it will replace. The baseline has names that no other allocation uses.
 */
export function planCanaries(store: Store, kept: readonly number[], situation: Situation): CanaryChanges {
  const { group, rollout, pace, departures } = situation;
  const { columns } = store.allocations;
  const [firstName, baselines] = [Math.max(group.count, pace.canaries), pace.baseline?.count ?? 0];
  const isWanted = (slot: number): boolean =>
    pace.canaries > 0 &&
    columns.deployment.get(slot) === rollout.number &&
    (!rollout.baselines.has(slot) || columns.nameIndex.get(slot) < firstName + baselines);
  const all = kept.filter((slot) => isOnTrial(rollout, slot));
  const needless = all.filter((slot) => !isWanted(slot));
  const moving = all.filter((slot) => isWanted(slot) && departures.leaves(slot));
  const staying = all.filter((slot) => isWanted(slot) && !departures.leaves(slot));
  const fill = (members: ReadonlySet<number>, count: number, first: number, job?: Job): Place[] => {
    const previous = moving.filter((slot) => members.has(slot));
    const names = staying.filter((slot) => members.has(slot)).map((slot) => columns.nameIndex.get(slot));
    const missing = Math.max(0, count - names.length);
    const free = freeNames(pace.mayStartCanaries ? missing : Math.min(missing, previous.length), new Set(names), first);
    return ownNamesFirst(store, free, previous).map((nameIndex, at) => ({
      nameIndex,
      previous: previous[at],
      ...(job && { job }),
    }));
  };
  return {
    place: [
      ...fill(rollout.canaries, pace.canaries, 0),
      ...fill(rollout.baselines, baselines, firstName, pace.baseline?.job),
    ],
    stop: [...departures.stops(moving), ...needless.map((slot) => stopOf(store, slot, stopReasons.notNeeded))],
    staying,
    moving,
    isWanted,
  };
}
