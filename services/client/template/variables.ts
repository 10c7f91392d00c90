import { Variable } from "#core/model";
import { empty } from "#core/schema";
import { isVariablePath } from "#core/variables";
import type { SharedQueries } from "./queries.ts";

type Watch = ReturnType<SharedQueries["watch"]>;

interface VariableRow {
  readonly Namespace: string;
  readonly Path: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly CreateTime: number;
  readonly ModifyTime: number;
  readonly Items?: Readonly<Record<string, string>>;
}

/** The listener gets undefined while the variable does not exist. */
export function watchVariable(
  queries: SharedQueries,
  namespace: string,
  path: string,
  listener: (variable: Variable | undefined) => void,
): Watch {
  if (!isVariablePath(path)) return answerOnce(() => listener(undefined));
  return queries.watch(`/v1/var/${encodeURIComponent(path)}?namespace=${encodeURIComponent(namespace)}`, (row) =>
    listener(row === null ? undefined : variableOf(row as VariableRow)),
  );
}

export function watchVariables(
  queries: SharedQueries,
  namespace: string,
  prefix: string,
  listener: (variables: Variable[]) => void,
): Watch {
  if (prefix !== "" && !isVariablePath(prefix)) return answerOnce(() => listener([]));
  return queries.watch(`/v1/vars?${new URLSearchParams({ namespace, prefix }).toString()}`, (rows) =>
    listener((rows as VariableRow[]).map(variableOf)),
  );
}

/** No variable can ever have an invalid path, so the servers need not be asked. */
function answerOnce(answer: () => void): Watch {
  queueMicrotask(answer);
  return { stop: () => undefined };
}

function variableOf(row: VariableRow): Variable {
  return empty(Variable, {
    namespace: row.Namespace,
    path: row.Path,
    createIndex: row.CreateIndex,
    modifyIndex: row.ModifyIndex,
    createTimeMs: Math.round(row.CreateTime / 1e6),
    modifyTimeMs: Math.round(row.ModifyTime / 1e6),
    items: row.Items ?? null,
  });
}
