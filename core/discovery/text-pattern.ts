/** Predicts what a node can make of a string with `${…}` references. It mirrors the client's `taskScope`. */
import { ownMember } from "#core/base";
import { allocationName, type Job, type Task, type TaskGroup } from "#core/model";

/** The values in which the allocations of a group differ. */
export interface InstanceFacts {
  readonly allocId: string;
  readonly nameIndex: number;
  readonly nodeId: string;
}

/** Stands for a value that the node chooses, such as one of its attributes. */
const ANYTHING = null;
type Part = string | ((facts: InstanceFacts) => string) | typeof ANYTHING;
export type TextPattern = readonly Part[];

const REFERENCE = /\$\{([^{}]*)\}/;
const ENV_INDEX = /^env\[\s*["']?([\w.-]+)["']?\s*\]$/;
/** Limits the parts that one variable inserts, because a small job could otherwise have huge patterns. */
const INSERTED_PARTS_MAX = 16;

/** Returns a function that makes patterns from the strings of a task, or from those of the group itself. */
export function patternMaker(job: Job, group: TaskGroup, task?: Task): (written: string) => TextPattern {
  const layers = [
    identityParts(job, group, task),
    ...[task?.meta, group.meta, job.meta].flatMap((meta) => (meta ? metaParts(meta) : [])),
    metaParts(Object.fromEntries((job.parameterizedJob?.metaOptional ?? []).map((key) => [key, ""]))),
  ];
  const builtIn = (name: string): TextPattern => [layers.find((layer) => layer.has(name))?.get(name) ?? ANYTHING];
  const env = task?.env ?? {};
  // A variable whose name contains a reference may replace any other.
  if (Object.keys(env).some((name) => REFERENCE.test(name))) return (written) => parse(written, () => [ANYTHING]);
  const variables = new Map<string, TextPattern>();
  const variable = (name: string): TextPattern => {
    const value = ownMember(env, name);
    if (value === undefined) return builtIn(name);
    const parts = variables.get(name) ?? parse(value, builtIn);
    variables.set(name, parts);
    return parts.length > INSERTED_PARTS_MAX ? [ANYTHING] : parts;
  };
  return (written) => parse(written, variable);
}

function parse(written: string, variable: (name: string) => TextPattern): TextPattern {
  return written.split(REFERENCE).flatMap((piece, at): TextPattern => {
    if (at % 2 === 0) return piece === "" ? [] : [piece];
    const name = piece.trim();
    if (name === "node.unique.id") return [({ nodeId }) => nodeId];
    return /^(node|attr|meta)\./.test(name) ? [ANYTHING] : variable(ENV_INDEX.exec(name)?.[1] ?? name);
  });
}

function identityParts(job: Job, group: TaskGroup, task: Task | undefined): ReadonlyMap<string, Part> {
  return new Map<string, Part>([
    ["NOMAD_ALLOC_ID", ({ allocId }) => allocId],
    ["NOMAD_SHORT_ALLOC_ID", ({ allocId }) => allocId.slice(0, 8)],
    ["NOMAD_ALLOC_NAME", ({ nameIndex }) => allocationName(job.id, group.name, nameIndex)],
    ["NOMAD_ALLOC_INDEX", ({ nameIndex }) => String(nameIndex)],
    ["NOMAD_TASK_NAME", task?.name ?? ""],
    ["NOMAD_GROUP_NAME", group.name],
    ["NOMAD_JOB_ID", job.id],
    ["NOMAD_JOB_NAME", job.name],
    ["NOMAD_JOB_PARENT_ID", job.parentId || ANYTHING],
    ["NOMAD_NAMESPACE", job.namespace],
  ]);
}

const partsOfMeta = new WeakMap<object, ReadonlyMap<string, Part>>();

function metaParts(meta: Readonly<Record<string, string>>): ReadonlyMap<string, Part> {
  const known = partsOfMeta.get(meta);
  if (known) return known;
  const parts = new Map<string, Part>();
  for (const [key, value] of Object.entries(meta)) {
    const name = `NOMAD_META_${key.replaceAll(/\W/g, "_")}`;
    // If two keys yield the same variable, its value depends on the order in which the node has received them.
    for (const each of new Set([name, name.toUpperCase()])) parts.set(each, parts.has(each) ? ANYTHING : value);
  }
  partsOfMeta.set(meta, parts);
  return parts;
}

/** Whether a pattern can yield the text. A regular expression would let a node cause endless backtracking. */
export function fitsPattern(pattern: TextPattern, text: string, facts: InstanceFacts): boolean {
  let position = 0;
  let fixed = "";
  let isAtStart = true;
  for (const part of pattern) {
    if (part !== ANYTHING) {
      fixed += typeof part === "string" ? part : part(facts);
      if (position + fixed.length > text.length) return false;
      continue;
    }
    const found = text.indexOf(fixed, position);
    if (found < 0 || (isAtStart && found > 0)) return false;
    position = found + fixed.length;
    fixed = "";
    isAtStart = false;
  }
  return isAtStart ? text === fixed : text.endsWith(fixed);
}
