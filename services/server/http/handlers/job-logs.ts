import { failure, slicesOf } from "#core/base";
import { KEEPS_LOGS, LogPagesRequest, LOGS_PER_REQUEST_MAX } from "#core/model";
import { parseJson } from "#core/wire";
import { relay, textOf } from "../ask-node.ts";
import { failed, json } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const NODES_AT_ONCE_MAX = 64;
const LISTED_MAX = 10_000;

const pages: Handler = ({ body, query, namespace, signal }, { clients }) => {
  const wanted = decodeBody(LogPagesRequest, body);
  if (!wanted.ok) return failed(wanted.failure);
  const logs = wanted.value.logs ?? [];
  if (logs.length > LOGS_PER_REQUEST_MAX)
    return failed(failure("too_large", `a request may name at most ${LOGS_PER_REQUEST_MAX} logs`));
  const nodeId = query("node_id") || (clients.ownNodeId() ?? "");
  return relay(clients.ask(nodeId, { logPages: { namespace, logs } }, signal));
};

/** Only the nodes know which logs they have kept. A node that does not answer is left out. */
const kept: Handler = async ({ query, options, namespace, signal }, { clients, state }) => {
  const keptLogs = { namespace, idPrefix: options.prefix, jobId: query("job") ?? "" };
  const ask = async (nodeId: string): Promise<unknown[]> => {
    const answer = await textOf(await clients.ask(nodeId, { keptLogs }, signal));
    return answer.ok ? keptIn(answer.value, nodeId) : [];
  };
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

/** Reads the answer of a node. Only objects are copied, because a copy of a long text would have millions of members. */
export function keptIn(answer: string, nodeId: string): object[] {
  const list = parseJson(answer);
  if (!list.ok || !Array.isArray(list.value) || list.value.length > LISTED_MAX) return [];
  return list.value.flatMap((item: unknown) =>
    typeof item === "object" && item !== null && !Array.isArray(item) ? { ...item, NodeID: nodeId } : [],
  );
}

export const jobLogs = { "client.logs.pages": pages, "client.logs.kept": kept } satisfies Partial<Handlers>;
