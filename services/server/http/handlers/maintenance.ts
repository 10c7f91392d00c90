import { err, ok, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import { repairedSummary } from "#core/fsm";
import { Evaluation } from "#core/model";
import { list, struct, text as textField } from "#core/schema";
import { encodeList } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, json, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

export const DeleteBody = struct("EvalDeleteRequest", { evalIds: list(1, textField), filter: textField(2) });

const deleteEvaluations: Handler = async (request, ports) => {
  const body = decodeBody(DeleteBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { evalIds, filter } = body.value;
  const hasIds = evalIds !== null && evalIds.length > 0;
  if (!hasIds && filter === "")
    return failed(err("bad_request", "evals must be deleted by either ID or filter").failure);
  if (hasIds && filter !== "")
    return failed(err("bad_request", "evals cannot be deleted by both ID and filter").failure);
  const ids = hasIds ? ok(evalIds) : await idsOf(filter, request, ports);
  if (!ids.ok) return failed(ids.failure);
  const deleted = await ports.maintenance.deleteEvaluations(ids.value);
  if (!deleted.ok) return failed(deleted.failure);
  const { index } = deleted.value;
  return json(JSON.stringify({ Count: ids.value.length, Index: index }), writeHeaders(index));
};

/** The ids of the evaluations that a filter selects. Nomad's API answers an invalid filter with status 500 here. */
async function idsOf(expression: string, request: ApiRequest, ports: HttpPorts): Promise<Result<readonly string[]>> {
  const filter = compileFilter(Evaluation, expression, { syntax: "", field: "" });
  if (!filter.ok) return { ok: false, failure: { ...filter.failure, code: "invalid" } };
  const found = await encodeList(ports.state.store().evaluations.clone().values(), {
    encode: ({ id }) => id,
    isShown: (evaluation) => filter.value.test(evaluation),
    yieldQueue: ports.yieldQueue,
    memory: request.memory,
    cancellation: request.cancellation,
  });
  return found.ok ? ok(found.value.items) : found;
}

/**
 * Repairs wrong job summaries. There are normally none, because every change of an allocation also updates the summary
 * of its job.
 */
const reconcileSummaries: Handler = async (request, ports) => {
  const store = ports.state.store();
  const wrong: { readonly namespace: string; readonly id: string }[] = [];
  const looked = await encodeList(store.jobs.clone().values(), {
    encode: ({ namespace, id }) => {
      wrong.push({ namespace, id });
      return "";
    },
    isShown: (job) => ok(repairedSummary(store, job) !== undefined),
    yieldQueue: ports.yieldQueue,
    memory: request.memory,
    cancellation: request.cancellation,
  });
  const repaired = looked.ok ? await ports.maintenance.repairSummaries(wrong) : looked;
  return repaired.ok ? { kind: "empty", status: 200 } : failed(repaired.failure);
};

export const maintenanceHandlers = {
  "evaluations.delete": deleteEvaluations,
  "system.reconcile": reconcileSummaries,
} satisfies Partial<Handlers>;
