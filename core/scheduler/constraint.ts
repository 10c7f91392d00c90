import type { Constraint, Node } from "#core/model";
import { compileRegex, parseSemver, parseVersion, parseVersionConstraint, type Regex, satisfies } from "#core/values";

/**
 * Returns the value of a target such as `${node.datacenter}` on a node, or undefined if the node has no such value. A
 * target without `${` stands for itself.
 */
export function resolveTarget(node: Node, target: string): string | undefined {
  if (!target.startsWith("${")) return target;
  const name = target.slice(2, -1);
  switch (name) {
    case "node.unique.id":
      return node.id;
    case "node.datacenter":
      return node.datacenter;
    case "node.unique.name":
      return node.name;
    case "node.class":
      return node.nodeClass;
    case "node.pool":
      return node.nodePool;
  }
  if (name.startsWith("attr.")) return node.attributes?.[name.slice("attr.".length)];
  if (name.startsWith("meta.")) return node.meta?.[name.slice("meta.".length)];
  return undefined;
}

/** The step budget of one evaluation for searching long strings: a base amount, plus an amount for each node. */
const STEPS = 1_000_000;
const STEPS_PER_NODE = 100;

type VersionKind = "version" | "semver";

/**
 * Searches strings for patterns and words, for the constraints of one evaluation. The author of a job can choose both
 * sides of a constraint, and repeat it for many groups, so all searches share a budget. Once the budget is used up,
 * searches report no match.
 */
export class TextSearch {
  readonly #compiled = new Map<string, Regex | undefined>();
  readonly #lists = new Map<string, ReadonlySet<string>>();
  /** The answers about versions, by operator, range and version. Most nodes and groups ask the same questions. */
  readonly #versions: Record<VersionKind, Map<string, Map<string, boolean>>> = {
    version: new Map(),
    semver: new Map(),
  };
  #stepsLeft: number;
  /** Versions have their own budget, so that a costly affinity cannot fail the constraints that servers add to jobs. */
  #versionStepsLeft: number;

  constructor(nodes: number) {
    this.#stepsLeft = STEPS + nodes * STEPS_PER_NODE;
    this.#versionStepsLeft = this.#stepsLeft;
  }

  hasPattern(text: string, pattern: string): boolean {
    const regex = this.#compile(pattern);
    if (regex === undefined || regex.size * (text.length + 1) > this.#stepsLeft) return false;
    return regex.test(text, (steps) => (this.#stepsLeft -= steps));
  }

  /** Whether a comma-separated list contains every word, or some word, of another one. */
  hasWords(list: string, wanted: string, how: "every" | "some"): boolean {
    const steps = list.length + wanted.length;
    if (steps > this.#stepsLeft) return false;
    this.#stepsLeft -= steps;
    const asked = this.#lists.get(wanted) ?? new Set(words(wanted));
    this.#lists.set(wanted, asked);
    if (how === "some" && !list.includes(",")) return asked.has(list.trim());
    const found = words(list).filter((word) => asked.has(word));
    return how === "some" ? found.length > 0 : new Set(found).size === asked.size;
  }

  /** Whether a version is in a range such as `>= 1.2, < 2`. */
  hasVersion(version: string, range: string, kind: VersionKind): boolean {
    const answers = this.#versions[kind].get(range) ?? new Map<string, boolean>();
    const known = answers.get(version);
    if (known !== undefined) return known;
    const steps = version.length + range.length;
    if (steps > this.#versionStepsLeft) return false;
    this.#versionStepsLeft -= steps;
    const answer = matchesVersion(kind, version, range);
    this.#versions[kind].set(range, answers.set(version, answer));
    return answer;
  }

  #compile(pattern: string): Regex | undefined {
    if (this.#compiled.has(pattern) || this.#stepsLeft <= 0) return this.#compiled.get(pattern);
    const compiled = compileRegex(pattern);
    const regex = compiled.ok ? compiled.value : undefined;
    this.#stepsLeft -= (regex?.size ?? 0) + pattern.length;
    this.#compiled.set(pattern, regex);
    return regex;
  }
}

export type Search = Pick<TextSearch, "hasPattern" | "hasWords" | "hasVersion">;

/**
 * Whether a node meets a constraint. `distinct_hosts` and `distinct_property` are handled elsewhere, because they
 * depend on allocations.
 */
export function meets(node: Node, { lTarget, operand, rTarget }: Constraint, search: TextSearch): boolean {
  return holds(operand, resolveTarget(node, lTarget), resolveTarget(node, rTarget), search);
}

/** Applies an operator to two values, each of which may be missing. */
export function holds(operand: string, left: string | undefined, right: string | undefined, search: Search): boolean {
  switch (operand) {
    case "!=":
    case "not":
      return left !== right;
    case "is_set":
    case "set":
      return left !== undefined;
    case "is_not_set":
      return left === undefined;
  }
  return left !== undefined && right !== undefined && compares(operand, left, right, search);
}

function compares(operand: string, left: string, right: string, search: Search): boolean {
  switch (operand) {
    case "=":
    case "==":
    case "is":
      return left === right;
    case "<":
      return order(left, right) < 0;
    case "<=":
      return order(left, right) <= 0;
    case ">":
      return order(left, right) > 0;
    case ">=":
      return order(left, right) >= 0;
    case "version":
    case "semver":
      return search.hasVersion(left, right, operand);
    case "regexp":
      return search.hasPattern(left, right);
    case "set_contains":
    case "set_contains_all":
      return search.hasWords(left, right, "every");
    case "set_contains_any":
      return search.hasWords(left, right, "some");
    default:
      return false;
  }
}

function matchesVersion(kind: VersionKind, value: string, text: string): boolean {
  const version = kind === "version" ? parseVersion(value) : parseSemver(value);
  const constraint = parseVersionConstraint(kind, text);
  return version !== undefined && constraint !== undefined && satisfies(version, constraint);
}

/** Compares two values as numbers if both are numbers, and otherwise as strings. */
function order(left: string, right: string): number {
  const [a, b] = [Number(left), Number(right)];
  if (left.trim() !== "" && right.trim() !== "" && Number.isFinite(a) && Number.isFinite(b)) return a - b;
  return left < right ? -1 : left > right ? 1 : 0;
}

export function words(list: string): string[] {
  return list.split(",").map((word) => word.trim());
}

/** Returns the label under which placement metrics count a constraint. */
export function constraintText({ lTarget, operand, rTarget }: Constraint): string {
  return [lTarget, operand, rTarget].filter((part) => part !== "").join(" ");
}
