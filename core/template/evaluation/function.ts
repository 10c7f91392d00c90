import type { Session } from "../session/session.ts";
import type { Value } from "../values/value.ts";

/**
 * The type of a parameter, by its Go name. `any` means `interface {}`. `value` is used by Go's built-in functions,
 * which can also receive the absence of a value.
 */
export type Param =
  | "any"
  | "value"
  | "string"
  | "int"
  | "int64"
  | "float64"
  | "bool"
  | "[]string"
  | "[]interface {}"
  | "map[string]interface {}";

export type Dialect = "go" | "handlebars";

/** A function that templates can call. Type checks, documentation and completion all use this declaration. */
export interface TemplateFunction {
  readonly name: string;
  /** The heading under which the documentation lists the function. */
  readonly group: string;
  readonly params: readonly Param[];
  /** The type of the remaining arguments, if the function is variadic. */
  readonly variadic?: Param;
  readonly result: string;
  readonly summary: string;
  /**
   * A `data` function depends on a value from outside, a `local` function depends on the machine or changes the
   * session, and a `pure` function depends only on its arguments.
   */
  readonly kind: "pure" | "local" | "data";
  readonly dialects: readonly Dialect[];
  /** Whether an agent refuses the function unless its configuration allows it. */
  readonly isDeniedByDefault: boolean;
  readonly call: (args: readonly Value[], session: Session) => Value;
}
