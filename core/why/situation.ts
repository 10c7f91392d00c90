import type { Job, Node, TaskGroup } from "#core/model";
import type { Decision } from "#core/scheduler";
import type { Store } from "#core/store";

const TEXT_LENGTH_MAX = 300;

/** Everything that an explanation looks at. */
export interface Situation {
  readonly store: Store;
  readonly job: Job;
  /** The task groups that are explained. */
  readonly groups: readonly TaskGroup[];
  /** The slots of the allocations of these groups. */
  readonly slots: readonly number[];
  /** `slots`, by the names of their groups. */
  readonly slotsOfGroup: ReadonlyMap<string, readonly number[]>;
  /** The changes that the scheduler would make now. */
  readonly decision: Decision;
  /** The slots of the allocations that the scheduler would stop, replace or update now. */
  readonly changing: ReadonlySet<number>;
  readonly nowMs: number;
}

/** A node that is explained for a group of a job. */
export interface Place {
  readonly store: Store;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly slot: number;
  readonly node: Node;
}

/** Returns the number of allocations of the explained groups for which no node has a place. */
export function unplacedIn({ groups, decision }: Situation): number {
  return groups.reduce((sum, { name }) => sum + (decision.queued.get(name) ?? 0), 0);
}

/** Returns the number of allocations that the scheduler would place now. */
export function placeableIn({ groups, decision }: Situation): number {
  const names = new Set(groups.map(({ name }) => name));
  const placed = decision.placed.filter(({ group }) => names.has(group.name));
  return placed.reduce((sum, { placements }) => sum + placements.length, 0);
}

/** Truncates a string from a job or node, to limit the size of answers. */
export function clipped(text: string): string {
  return text.length <= TEXT_LENGTH_MAX ? text : `${text.slice(0, TEXT_LENGTH_MAX)}…`;
}

/** Counts allocations: `3 allocations`, `1 allocation`. */
export function allocationsText(count: number): string {
  return `${count} allocation${count === 1 ? "" : "s"}`;
}

/** Returns a command about a job, with its namespace if it needs one. `verb` may contain options. */
export function jobCommand(verb: string, { id, namespace }: Job, rest = ""): string {
  const place = namespace === "default" ? "" : ` -namespace ${namespace}`;
  return `\`drover ${verb}${place} ${id}${rest}\``;
}
