import { readFileSync } from "node:fs";
import { join } from "node:path";

type StepsByCase = Readonly<Record<string, readonly string[]>>;

/** Steps that need a feature which is not built. They do not count as passed, but the replay goes on. */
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

/** Explains why a case that was replayed to its end is not complete. */
export function describeGaps(missed: readonly string[]): string | undefined {
  return missed.length === 0 ? undefined : `missing features: ${missed.join("; ")}`;
}
