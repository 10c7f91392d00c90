import { ok, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import { MeshInstance } from "#core/model";

/** Compiles the filter of a subset. An empty filter selects all instances, and one that takes too long selects none. */
export function instanceFilter(expression: string): Result<(instance: MeshInstance) => boolean> {
  if (expression === "") return ok(() => true);
  const filter = compileFilter(MeshInstance, expression, { syntax: "", field: "" });
  if (!filter.ok) return filter;
  return ok((instance) => {
    const tested = filter.value.test(instance);
    return tested.ok && tested.value;
  });
}
