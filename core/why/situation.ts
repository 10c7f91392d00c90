import { shortId, withEllipsis } from "#core/base";
import type { Job, Node, TaskGroup } from "#core/model";
import type { Decision } from "#core/scheduler";
import type { Store } from "#core/store";

const TEXT_LENGTH_MAX = 300;

/** The data on which the explanation of a job is based. */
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
  readonly isConnected: (nodeId: string) => boolean;
}

/** A node, together with the job and group whose obstacles on that node are being explained. */
export interface Place {
  readonly store: Store;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly slot: number;
  readonly node: Node;
}

/** Returns the number of allocations of the explained groups that the scheduler cannot place. */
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
  return withEllipsis(text, TEXT_LENGTH_MAX);
}

/** Formats a number of allocations, such as `3 allocations` or `1 allocation`. */
export function allocationsText(count: number): string {
  return `${count} allocation${count === 1 ? "" : "s"}`;
}

/**
 * Formats a `drover` command for a job or one of its allocations. It includes `-namespace` unless the job is in the default namespace. `verb` may
 * contain options.
 */
export function jobCommand(verb: string, { id, namespace }: Pick<Job, "id" | "namespace">, rest = ""): string {
  const place = namespace === "default" ? "" : ` -namespace ${namespace}`;
  return `\`drover ${verb}${place} ${id}${rest}\``;
}

/** Formats the arguments with which an `alloc` command names a task. `-namespace` is left out for the default one. */
export function taskArguments(namespace: string, allocId: string, task: string): string {
  return `${namespace === "default" ? "" : `-namespace ${namespace} `}${shortId(allocId)} ${task}`;
}
