import { queryBool } from "#core/api";
import { err, ok, pick, type Result } from "#core/base";
import { Evaluation, EvaluationStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import {
  checkId,
  checkIdPrefix,
  createdRows,
  createdTokenOf,
  isInNamespace,
  rowsFrom,
  wantedNamespace,
} from "../pages.ts";
import { answer } from "../read.ts";
import { ALL_NAMESPACES, type ApiRequest } from "../request.ts";
import { countList, type Handler, type Handlers, type Listing, readList, withFlags } from "./handler.ts";

/** Returns the rows of the list. If the request names a job, an index finds its evaluations without reading all others. */
function rowsOf(store: Store, request: ApiRequest): Result<Iterable<Evaluation>> {
  const [status, job] = [request.query("status") ?? "", request.query("job") ?? ""];
  if (request.options.filter !== "" && (status !== "" || job !== "")) {
    return err("bad_request", "Filter expression cannot be used with other filter parameters", { field: "filter" });
  }
  const prefix = checkIdPrefix(request.options.prefix, "eval");
  if (!prefix.ok) return prefix;
  if (job === "" || request.namespace === ALL_NAMESPACES || prefix.value !== "")
    return rowsFrom(store.evaluations, prefix.value, request, wantedNamespace(request));
  return createdRows(store.evaluationsOf(request.namespace, job), request);
}

function listing(request: ApiRequest): Listing<Evaluation, Evaluation> {
  const [status, job] = [request.query("status") ?? "", request.query("job") ?? ""];
  const isOfNamespace = isInNamespace(request);
  return {
    noun: Evaluation,
    watch: () => [watchKey.table("evals")],
    rows: rowsOf,
    isShown: (row) =>
      isOfNamespace(row) && (status === "" || row.status === status) && (job === "" || row.jobId === job),
    token: createdTokenOf(request),
    stub: (evaluation) => evaluation,
    index: (store) => store.tableIndex("evals"),
  };
}

const list: Handler = (request, ports) => readList(listing(request), request, ports);

const count: Handler = (request, ports) => countList(listing(request), request, ports);

const read = withFlags(
  (request) => queryBool(request.query, "related"),
  (request, ports, related) =>
    answer(
      {
        watch: [watchKey.row("evals", request.params["id"] ?? "")],
        find: (store) => {
          const id = checkId(request.params["id"] ?? "", "failed to lookup eval: eval");
          if (!id.ok) return id;
          const found = store.evaluations.get(id.value);
          if (!found) return ok({ index: store.tableIndex("evals"), json: undefined, missing: "eval not found" });
          const shown = (): Evaluation => (related ? { ...found, relatedEvals: relatedOf(store, found) } : found);
          return ok({ index: found.modifyIndex, json: () => ok(encodeJson(Evaluation, shown())) });
        },
      },
      request,
      ports,
    ),
);

/** Returns all evaluations that can be reached through next, previous and blocked evaluations. */
function relatedOf(store: Store, start: Evaluation): EvaluationStub[] {
  const seen = new Set([start.id]);
  const pending = [start];
  const related: EvaluationStub[] = [];
  for (let evaluation = pending.pop(); evaluation !== undefined; evaluation = pending.pop()) {
    for (const id of [evaluation.nextEval, evaluation.previousEval, evaluation.blockedEval]) {
      const next = seen.has(id) ? undefined : store.evaluations.get(id);
      if (next?.namespace !== start.namespace) continue;
      seen.add(id);
      pending.push(next);
      related.push(stubOf(next));
    }
  }
  return related;
}

function stubOf(evaluation: Evaluation): EvaluationStub {
  return {
    ...pick(
      evaluation,
      "id",
      "namespace",
      "priority",
      "type",
      "triggeredBy",
      "jobId",
      "nodeId",
      "deploymentId",
      "status",
      "statusDescription",
      "nextEval",
      "previousEval",
      "blockedEval",
      "createIndex",
      "modifyIndex",
      "createTimeMs",
      "modifyTimeMs",
    ),
    waitUntilMs: evaluation.waitUntilMs || null,
  };
}

export const evaluationReads = {
  "evaluations.list": list,
  "evaluations.count": count,
  "evaluation.read": read,
} satisfies Partial<Handlers>;
