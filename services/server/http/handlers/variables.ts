import { ok, type Result } from "#core/base";
import { type StoredVariable, Variable } from "#core/model";
import { ref, struct } from "#core/schema";
import { type Store, watchKey } from "#core/store";
import { shownVariable } from "#core/variables";
import { checkNodeAccess } from "#server/variables";
import { redactedVariable } from "../access/redaction.ts";
import { namespacedRows } from "../pages.ts";
import { answer, type Found } from "../read.ts";
import { failed } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { filterOn, type Handler, type Handlers, readList, type RowFilter } from "./handler.ts";
import { decryptedJson, deleteVariable, pathOf, putVariable } from "./variable-writes.ts";

/**
 * Returns the index of the table, but at least 1, because a blocking query with index 0 would not wait for the first
 * variable.
 */
const variablesIndex = (store: Store): number => Math.max(1, store.tableIndex("variables"));

/**
 * The object that filters are applied to. As in Nomad's API, a filter must say `VariableMetadata.Path` and not just
 * `Path`.
 */
const Filtered = struct("FilteredVariable", { variableMetadata: ref(1, () => Variable) });

const shownTo = ({ caller }: ApiRequest, row: StoredVariable): Variable => shownVariable(redactedVariable(row, caller));

function filterFor(request: ApiRequest, expression: string): ReturnType<RowFilter<StoredVariable>> {
  const compiled = filterOn(Filtered, (row: StoredVariable) => ({ variableMetadata: shownTo(request, row) }))(
    expression,
  );
  if (compiled.ok || compiled.failure.hint !== undefined) return compiled;
  const hint = 'write an expression such as VariableMetadata.Path matches "db$"';
  return { ok: false, failure: { ...compiled.failure, hint } };
}

const list: Handler = (request, ports) =>
  readList(
    {
      noun: Variable,
      watch: () => [watchKey.table("variables")],
      rows(store) {
        if (!request.caller.permissions.listsVariablesIn(request.namespace)) return ok([]);
        const allowed = checkNodeAccess(store, request.nodeCredentials, request.namespace);
        return allowed.ok ? namespacedRows(store.variables.rows, request) : allowed;
      },
      isShown: ({ namespace, path }) =>
        path.startsWith(request.options.prefix) && request.caller.permissions.onVariable(namespace, path, "list"),
      filter: (expression) => filterFor(request, expression),
      token: ({ namespace, path }) => `${namespace}.${path}`,
      stub: (row) => shownTo(request, row),
      index: variablesIndex,
    },
    request,
    ports,
  );

const read: Handler = (request, ports) => {
  const { namespace, nodeCredentials } = request;
  const path = pathOf(request);
  if (!path.ok) return failed(path.failure);
  const find = (store: Store): Result<Found> => {
    const allowed = checkNodeAccess(store, nodeCredentials, namespace);
    if (!allowed.ok) return allowed;
    const stored = store.variables.get(namespace, path.value);
    if (!stored) return ok({ index: variablesIndex(store), json: undefined, missing: "variable not found" });
    return ok({
      index: stored.modifyIndex,
      json: () => decryptedJson(redactedVariable(stored, request.caller), ports),
    });
  };
  return answer({ watch: [watchKey.row("variables", path.value, namespace)], find }, request, ports);
};

export const variableHandlers = {
  "variables.list": list,
  "variable.read": read,
  "variable.put": putVariable,
  "variable.delete": deleteVariable,
} satisfies Partial<Handlers>;
