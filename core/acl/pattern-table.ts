import { DENY } from "./capabilities.ts";

type Capabilities = ReadonlySet<string>;

interface Glob {
  readonly pattern: string;
  readonly prefix: string;
  /** The literal parts between the asterisks. */
  readonly inner: readonly string[];
  readonly suffix: string;
  readonly fixedLength: number;
  readonly capabilities: Capabilities;
}

const NONE: Capabilities = new Set();
const DENIED: Capabilities = new Set([DENY]);

/** Finds the one rule that applies to a name: the exact one, or else the glob with the most fixed characters. */
export class PatternTable {
  readonly #merged = new Map<string, Capabilities>();
  readonly #globs: readonly Glob[];
  /** The capabilities of all rules together, whatever their patterns. */
  readonly anywhere: Capabilities;

  constructor(rules: readonly (readonly [pattern: string, capabilities: readonly string[]])[]) {
    for (const [pattern, capabilities] of rules) {
      const united = new Set([...(this.#merged.get(pattern) ?? []), ...capabilities]);
      this.#merged.set(pattern, united.has(DENY) ? DENIED : united);
    }
    this.#globs = [...this.#merged]
      .filter(([pattern]) => pattern.includes("*"))
      .map(globOf)
      .sort(byPrecedence);
    this.anywhere = new Set([...this.#merged.values()].flatMap((capabilities) => [...capabilities]));
  }

  get(name: string): Capabilities {
    const exact = this.#merged.get(name);
    if (exact) return exact;
    for (const glob of this.#globs) if (matches(glob, name)) return glob.capabilities;
    return NONE;
  }
}

function globOf([pattern, capabilities]: readonly [string, Capabilities]): Glob {
  const [prefix = "", ...inner] = pattern.split("*");
  const suffix = inner.pop() ?? "";
  return { pattern, prefix, inner, suffix, fixedLength: pattern.replaceAll("*", "").length, capabilities };
}

/**
 * Orders globs by their number of fixed characters, the most first. On a tie, a denial wins, and after that the pattern
 * that sorts first, so the order of the policies never matters.
 */
function byPrecedence(left: Glob, right: Glob): number {
  return (
    right.fixedLength - left.fixedLength ||
    Number(right.capabilities === DENIED) - Number(left.capabilities === DENIED) ||
    (left.pattern < right.pattern ? -1 : 1)
  );
}

/**
 * Matches a name against a glob. Unlike a regular expression, this never backtracks, however many asterisks the pattern
 * has.
 */
function matches({ prefix, inner, suffix, fixedLength }: Glob, name: string): boolean {
  if (name.length < fixedLength || !name.startsWith(prefix) || !name.endsWith(suffix)) return false;
  let from = prefix.length;
  for (const part of inner) {
    const at = name.indexOf(part, from);
    if (at === -1) return false;
    from = at + part.length;
  }
  return from <= name.length - suffix.length;
}
