import { ExactNumber, failure, FailureError, objectOf, ownMember } from "#core/base";

/** The values that `${…}` can refer to: those of the node, and the environment of the task. */
export interface Scope {
  /** The values by their full names, such as `node.unique.id`, `attr.cpu.arch` or `meta.rack`. */
  readonly node: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
  /** Looks up one name of `env`, for a scope whose whole environment is costly to build. */
  readonly variable?: (name: string) => string | undefined;
  /** The items of each `secret` block, by the name of the block. */
  readonly secrets?: ReadonlyMap<string, Readonly<Record<string, string>>> | undefined;
}

/**
 * Matches `${…}`. Spaces are trimmed separately, because a pattern that skipped them would take minutes for a few
 * thousand spaces.
 */
const REFERENCE = /\$\{([^{}]*)\}/g;
const ENV_INDEX = /^env\[([^\]]*)\]$/;
const QUOTED = /^["']?([^"']*)["']?$/;

/**
 * The maximum total length of the values inserted for one scope. Without it, a small job could fill the agent's memory
 * by referring to a long value many times.
 */
const INSERTED_LENGTH_MAX = 256 * 1024;
const TOO_LONG = `references such as \${NAME} insert more than ${INSERTED_LENGTH_MAX} characters; pass long values in files`;
const insertedLengths = new WeakMap<Scope, number>();

/**
 * Replaces references such as `${NOMAD_TASK_DIR}`, `${env["HOME"]}`, `${attr.cpu.arch}`, `${meta.rack}` and
 * `${node.datacenter}`. A missing node property or `env[…]` entry becomes an empty string. Other unknown names stay as
 * they are, because they may be meant for the shell of the task. Throws if all calls with this scope have together
 * inserted too much.
 */
export function interpolate(text: string, scope: Scope): string {
  return text.replaceAll(REFERENCE, (written, name: string) => {
    const value = resolve(name.trim(), scope);
    if (value === undefined) return written;
    const length = (insertedLengths.get(scope) ?? 0) + value.length;
    if (length > INSERTED_LENGTH_MAX) throw new FailureError(failure("too_large", TOO_LONG));
    insertedLengths.set(scope, length);
    return value;
  });
}

/** Resets the limit on inserted text, for a caller that discards its earlier results and interpolates again. */
export function forgetInserted(scope: Scope): void {
  insertedLengths.delete(scope);
}

function resolve(name: string, scope: Scope): string | undefined {
  const inBrackets = ENV_INDEX.exec(name)?.[1];
  const index = inBrackets !== undefined && QUOTED.exec(inBrackets.trim());
  if (index) return variableOf(index[1] as string, scope) ?? "";
  if (/^(node|attr|meta)\./.test(name)) return scope.node[name] ?? "";
  return secretItem(name, scope) ?? variableOf(name, scope);
}

function variableOf(name: string, scope: Scope): string | undefined {
  return scope.variable ? scope.variable(name) : ownMember(scope.env, name);
}

/**
 * Resolves `secret.BLOCK.ITEM`. Throws if a task with secrets lacks the block or the item, because the task would
 * otherwise use the reference itself as its password.
 */
function secretItem(name: string, { secrets }: Scope): string | undefined {
  const [, block = "", key = ""] = /^secret\.(\w+)\.(.+)$/.exec(name) ?? [];
  if (secrets === undefined || block === "") return undefined;
  const items = secrets.get(block);
  if (items === undefined)
    throw new FailureError(failure("not_found", `the task has no secret block "${block}"; correct \${${name}}`));
  const value = ownMember(items, key);
  if (value !== undefined) return value;
  throw new FailureError(
    failure("not_found", `secret "${block}" has no item ${JSON.stringify(key)}; add it to the variable`),
  );
}

/** Replaces the references in all strings inside a value, including the keys of maps. */
export function interpolateDeep(value: unknown, scope: Scope): unknown {
  if (typeof value === "string") return interpolate(value, scope);
  if (Array.isArray(value)) return value.map((item) => interpolateDeep(item, scope));
  if (typeof value !== "object" || value === null || value instanceof ExactNumber) return value;
  return objectOf(Object.entries(value).map(([key, item]) => [interpolate(key, scope), interpolateDeep(item, scope)]));
}
