import { JobExplanation } from "#core/model";
import { encodeJson } from "#core/wire";
import { redactedGroups } from "../access/redaction.ts";
import { indexHeaders } from "../read.ts";
import { failed, json } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

/** Explains why a job does not run. The answer depends on the whole region, so blocking queries are not supported. */
const why: Handler = async (request, ports) => {
  const { params, query, namespace, cancellation } = request;
  const question = {
    namespace,
    jobId: params["id"] ?? "",
    group: query("group") ?? "",
    nodeId: query("node") ?? "",
    // A stale read may be answered by a follower, to which no node is connected.
    isConnected: (nodeId: string) => request.options.allowStale || ports.clients.isConnected(nodeId),
  };
  const store = ports.state.store();
  const index = request.sees ? (store.job(namespace, question.jobId)?.modifyIndex ?? 0) : store.lastIndex;
  const explained = await ports.jobs.explain(question, () => ports.yieldQueue.next(), cancellation.signal);
  if (!explained.ok) return failed(explained.failure);
  const groups = redactedGroups(explained.value.groups, request.caller);
  return json(encodeJson(JobExplanation, { ...explained.value, groups }), indexHeaders(index, ports));
};

export const jobExplanations = { "job.why": why } satisfies Partial<Handlers>;
