import { matchesGlob } from "#core/base";
import type { Item, ItemKind, ItemValues } from "./inventory.ts";

/** The three lists contain keys, in which `*` stands for any characters. */
export interface MoveOptions {
  /** An empty list selects everything. */
  readonly only: readonly string[];
  readonly except: readonly string[];
  readonly overwrite: readonly string[];
  readonly stopsSource: boolean;
}

export interface MoveStep<K extends ItemKind = ItemKind> {
  /** Holds the object as the target should get it. */
  readonly item: Item<K>;
  /** Holds the object that the target had when the plan was made. */
  readonly existing: ItemValues[K] | undefined;
  /**
   * `start` is for a job that the target has in the same form, but stopped. `skip` is for an object that is not meant to
   * move, whereas `conflict` and `blocked` need a person.
   */
  readonly action: "create" | "replace" | "start" | "equal" | "skip" | "conflict" | "blocked";
  /** Gives the reason for the action, and anything else that the user should know. It never contains a secret. */
  readonly notes: readonly string[];
  /** The keys of the objects that must exist in the target first. */
  readonly needs: readonly string[];
  /** Says whether the source stops a job before it starts in the target, or after it has become healthy there. */
  readonly stopsSource?: "before" | "after";
}

export function matchesAny(key: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => matchesGlob(key, pattern));
}

export function selects({ only, except }: MoveOptions, key: string): boolean {
  return (only.length === 0 || matchesAny(key, only)) && !matchesAny(key, except);
}

export function writesTarget({ action }: MoveStep): boolean {
  return action === "create" || action === "replace" || action === "start";
}

export function hasWork(step: MoveStep): boolean {
  return writesTarget(step) || step.stopsSource !== undefined;
}

/** Returns a step that changes nothing in either region. */
export function withheld(
  { item, existing }: MoveStep,
  action: "equal" | "skip" | "conflict" | "blocked",
  ...notes: readonly string[]
): MoveStep {
  return { item, existing, action, notes, needs: [] };
}

export function withNotes<S extends MoveStep>(step: S, ...notes: readonly (string | false)[]): S {
  return { ...step, notes: [...step.notes, ...notes.filter((note) => note !== false)] };
}
