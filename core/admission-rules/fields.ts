import { nearest } from "#core/base";
import { Job, JobDiff, Namespace, Task, TaskGroup } from "#core/model";
import type { Struct } from "#core/schema";
import { fieldsOf, wireNameIn } from "#core/wire";

const variableTypes = new Map<string, Struct>([
  ["job", Job],
  ["previous", Job],
  ["group", TaskGroup],
  ["task", Task],
  ["diff", JobDiff],
  ["ns", Namespace],
]);

/** A variable and the fields that are selected from it, as in `task.Resources.CPU`. */
export type Reference = readonly [variable: string, ...fields: string[]];

/**
 * Describes the first field that does not exist. Fields inside a map or list are not checked, because their content
 * depends on the job.
 */
export function unknownField([variable, ...names]: Reference): string | undefined {
  const noun = variableTypes.get(variable);
  return noun && unknownFieldIn(noun, variable, names);
}

function unknownFieldIn(noun: Struct, path: string, [name, ...rest]: readonly string[]): string | undefined {
  if (name === undefined) return undefined;
  const types = new Map(
    fieldsOf(noun, "stored").map(([key, field]) => [wireNameIn("stored", noun, key, field), field.type]),
  );
  const type = types.get(name);
  if (type) return type.kind === "ref" ? unknownFieldIn(type.struct(), `${path}.${name}`, rest) : undefined;
  const meant = nearest(name, types.keys());
  const advice = meant ? `Did you mean "${meant}"?` : `Its fields are ${[...types.keys()].join(", ")}.`;
  return `${path} has no field "${name}". ${advice}`;
}
