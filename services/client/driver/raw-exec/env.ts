import { matchesGlob } from "#core/base";

/** The maximum product of the lengths of all names and of all patterns with `*`. They are compared in one step. */
const MATCHING_COST_MAX = 50_000_000;

export function isCostlyToDeny(env: Readonly<Record<string, string>>, patterns: readonly string[]): boolean {
  return Object.keys(env).join().length * globsIn(patterns).join().length > MATCHING_COST_MAX;
}

function globsIn(patterns: readonly string[]): string[] {
  return patterns.filter((pattern) => pattern.includes("*"));
}

/** Returns the environment without the variables whose names match a pattern. `*` stands for any characters. */
export function withoutDenied(
  env: Readonly<Record<string, string>>,
  patterns: readonly string[],
): Readonly<Record<string, string>> {
  if (patterns.length === 0) return env;
  const [exact, globs] = [new Set(patterns), globsIn(patterns)];
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !exact.has(name) && !globs.some((pattern) => matchesGlob(name, pattern))),
  );
}
