import { readFileSync } from "node:fs";
import { join } from "node:path";

type StepsByCase = Readonly<Record<string, readonly string[]>>;

/** Steps that need an unimplemented feature. They do not count as passed, but the replay goes on. */
interface Gap {
  readonly missing: string;
  /** Must match each difference in the answer of the API, or the output of the command. */
  readonly pattern: string;
  readonly api?: StepsByCase;
  readonly cli?: StepsByCase;
}

/** Returns the pattern for each step of a scenario or a transcript that needs a missing feature. */
export function gapsOf(kind: "api" | "cli", name: string): ReadonlyMap<string, RegExp> {
  const gaps = JSON.parse(readFileSync(join(import.meta.dirname, "../lists/gaps.json"), "utf8")) as Gap[];
  return new Map(
    gaps.flatMap((gap) => (gap[kind]?.[name] ?? []).map((step) => [step, new RegExp(gap.pattern, "s")] as const)),
  );
}

/** Returns a message that lists the steps that failed because of missing features, or undefined if there are none. */
export function describeGaps(missed: readonly string[]): string | undefined {
  return missed.length === 0 ? undefined : `missing features: ${missed.join("; ")}`;
}
