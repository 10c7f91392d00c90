import { type Allocation, Variable } from "#core/model";
import { empty } from "#core/schema";
import { isVariablePath } from "#core/variables";
import type { DenialListener, SharedQueries } from "./queries.ts";

type Watch = ReturnType<SharedQueries["watch"]>;

/** The task on whose behalf the node reads. The servers answer with the permissions of that task. */
export interface ReadingTask {
  readonly allocation: Pick<Allocation, "namespace" | "jobId" | "taskGroup">;
  readonly task: { readonly name: string };
}

export interface Reader {
  readonly queries: SharedQueries;
  readonly task: ReadingTask;
  readonly denied: DenialListener;
}

/**
 * Returns the query string that identifies a task. It omits the allocation, so that all instances of the task can share
 * one blocking query.
 */
function queryOf({ allocation: { namespace, jobId, taskGroup }, task }: ReadingTask): string {
  return new URLSearchParams({ namespace, for_job: jobId, for_group: taskGroup, for_task: task.name }).toString();
}

interface VariableRow {
  readonly Namespace: string;
  readonly Path: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly CreateTime: number;
  readonly ModifyTime: number;
  readonly Items?: Readonly<Record<string, string>>;
}

/** Watches one variable. The listener gets undefined while the variable does not exist. */
export function watchVariable(
  { queries, task, denied }: Reader,
  path: string,
  listener: (variable: Variable | undefined) => void,
): Watch {
  if (!isVariablePath(path)) return answerOnce(() => listener(undefined));
  return queries.watch(
    task.allocation.namespace,
    `/v1/var/${encodeURIComponent(path)}?${queryOf(task)}`,
    (row) => listener(row === null ? undefined : variableOf(row as VariableRow)),
    denied,
  );
}

export function watchVariables(
  { queries, task, denied }: Reader,
  prefix: string,
  listener: (variables: Variable[]) => void,
): Watch {
  if (prefix !== "" && !isVariablePath(prefix)) return answerOnce(() => listener([]));
  return queries.watch(
    task.allocation.namespace,
    `/v1/vars?prefix=${encodeURIComponent(prefix)}&${queryOf(task)}`,
    (rows) => listener((rows as VariableRow[]).map(variableOf)),
    denied,
  );
}

/** Answers without asking the servers. This is used for invalid paths, at which no variable can ever exist. */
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
