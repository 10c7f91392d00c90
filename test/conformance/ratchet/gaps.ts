import { readFileSync } from "node:fs";
import { join } from "node:path";

/** Steps of API scenarios that need a feature which is not built. They do not count as passed, but the replay goes on. */
interface Gap {
  readonly missing: string;
  /** The pattern of the differences that the missing feature explains. */
  readonly difference: string;
  readonly steps: Readonly<Record<string, readonly string[]>>;
}

/** Returns the pattern of the expected differences for each such step of a scenario. */
export function gapsOf(scenario: string): ReadonlyMap<string, RegExp> {
  const gaps = JSON.parse(readFileSync(join(import.meta.dirname, "../lists/gaps.json"), "utf8")) as Gap[];
  return new Map(
    gaps.flatMap(({ steps, difference }) =>
      (steps[scenario] ?? []).map((step) => [step, new RegExp(difference)] as const),
    ),
  );
}
