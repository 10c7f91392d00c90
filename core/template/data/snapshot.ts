import type { Value } from "../values/value.ts";
import type { Dependency } from "./dependency.ts";

/**
 * The answer of a data source: a value, the fact that there is none, or an error. `secrets` lists the strings that
 * error messages must not show.
 */
export type Answer =
  | { readonly kind: "value"; readonly value: Value; readonly secrets?: readonly string[] }
  | { readonly kind: "absent" }
  | { readonly kind: "error"; readonly message: string };

/**
 * The answers that are known when a template is rendered. The same template and snapshot always give the same result.
 */
export interface Snapshot {
  readonly answerTo: (dependency: Dependency) => Answer | undefined;
}

export const emptySnapshot: Snapshot = { answerTo: () => undefined };

/** Makes a snapshot from answers that are stored by the name of their dependency. */
export function snapshotOf(answers: ReadonlyMap<string, Answer>): Snapshot {
  return { answerTo: (dependency) => answers.get(dependency.name) };
}
