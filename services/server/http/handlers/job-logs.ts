import { failure, slicesOf } from "#core/base";
import { KEEPS_LOGS, LogPagesRequest, LOGS_PER_REQUEST_MAX } from "#core/model";
import { parseNodeAnswer } from "#core/rpc";
import { relay, textOf } from "../ask-node.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, json } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const NODES_AT_ONCE_MAX = 64;
const LISTED_MAX = 10_000;

const pages: Handler = (request, { clients }) => {
  const { body, query, namespace, cancellation, agentNodeId = "" } = request;
  const wanted = decodeBody(LogPagesRequest, body);
  if (!wanted.ok) return failed(wanted.failure);
  const logs = wanted.value.logs ?? [];
  if (logs.length > LOGS_PER_REQUEST_MAX)
    return failed(failure("too_large", `a request may name at most ${LOGS_PER_REQUEST_MAX} logs`));
  const nodeId = query("node_id") || agentNodeId;
  return relay(request, clients.ask(nodeId, { logPages: { namespace, logs } }, cancellation.signal));
};

/**
 * Asks the nodes which logs they have kept, because the servers do not track that. A node that does not answer is left
 * out.
 */
const kept: Handler = async (request, ports) => {
  const { clients, state } = ports;
  const ask = (nodeId: string): Promise<Kept[]> => keptOn(nodeId, request.options.prefix, request, ports);
  const keeping = [...state.store().nodes.values()].filter(
    ({ id, attributes }) => attributes?.[KEEPS_LOGS] && clients.isConnected(id),
  );
  let found: unknown[] = [];
  for (const nodes of slicesOf(keeping, NODES_AT_ONCE_MAX)) {
    found = found.concat(...(await Promise.all(nodes.map(({ id }) => ask(id)))));
    if (found.length > LISTED_MAX)
      return failed(
        failure("too_large", `the logs of more than ${LISTED_MAX} allocations match`, {
          hint: "ask for a job or for a longer prefix",
        }),
      );
  }
  return json(JSON.stringify(found));
};

interface Kept {
  readonly ID?: unknown;
  readonly Namespace?: unknown;
}

/** Lists the allocations whose logs a node has kept and that the caller may see. */
export async function keptOn(
  nodeId: string,
  idPrefix: string,
  request: ApiRequest,
  { clients }: HttpPorts,
): Promise<Kept[]> {
  const { namespace, query, cancellation, sees } = request;
  const answer = await textOf(
    await clients.ask(nodeId, { keptLogs: { namespace, idPrefix, jobId: query("job") ?? "" } }, cancellation.signal),
    request.memory,
  );
  const all: Kept[] = answer.ok ? keptIn(answer.value, nodeId) : [];
  return sees ? all.filter(({ Namespace: owner }) => typeof owner === "string" && sees(owner)) : all;
}

/**
 * Parses the list that a node has sent, and adds the node's ID to each item. Items other than objects are dropped,
 * because spreading a long string would create millions of properties.
 */
export function keptIn(answer: string, nodeId: string): object[] {
  const list = parseNodeAnswer(answer);
  if (!list.ok || !Array.isArray(list.value) || list.value.length > LISTED_MAX) return [];
  return list.value.flatMap((item: unknown) =>
    typeof item === "object" && item !== null && !Array.isArray(item) ? { ...item, NodeID: nodeId } : [],
  );
}

export const jobLogs = { "client.logs.pages": pages, "client.logs.kept": kept } satisfies Partial<Handlers>;
