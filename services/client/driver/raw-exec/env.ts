import { matchesGlob } from "#core/base";

/** Returns the environment without the variables whose names match a pattern. `*` stands for any characters. */
export function withoutDenied(
  env: Readonly<Record<string, string>>,
  patterns: readonly string[],
): Readonly<Record<string, string>> {
  if (patterns.length === 0) return env;
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !patterns.some((pattern) => matchesGlob(name, pattern))),
  );
}
