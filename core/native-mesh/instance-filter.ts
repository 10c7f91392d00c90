import { messageWithHint, ok, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import { MeshInstance } from "#core/model";

/** Selects instances. `problem` says why there are none, if the filter has failed. */
export type Selection = (instances: MeshInstance[]) => { readonly value: MeshInstance[]; readonly problem?: string };

/**
 * Compiles the filter of a subset. An empty filter selects all instances. An instance whose values take too long to
 * test is left out, so that it cannot take the traffic away from the others.
 */
export function instanceFilter(expression: string): Result<Selection> {
  if (expression === "") return ok((instances) => ({ value: instances }));
  const filter = compileFilter(MeshInstance, expression, { syntax: "", field: "" });
  if (!filter.ok) return filter;
  return ok((instances) => {
    const selected = filter.value.select(instances, "skip");
    return selected.ok ? { value: selected.value } : { value: [], problem: messageWithHint(selected.failure) };
  });
}
