import { JobExplanation } from "#core/model";
import { encodeJson } from "#core/wire";
import { indexHeaders } from "../read.ts";
import { failed, json } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

/** Explains why a job does not run. The answer depends on the whole region, so blocking queries are not supported. */
const why: Handler = async (request, ports) => {
  const { params, query, namespace, signal } = request;
  const question = {
    namespace,
    jobId: params["id"] ?? "",
    group: query("group") ?? "",
    nodeId: query("node") ?? "",
  };
  const index = ports.state.store().lastIndex;
  const explained = await ports.jobs.explain(question, () => ports.yieldQueue.next(), signal);
  if (!explained.ok) return failed(explained.failure);
  return json(encodeJson(JobExplanation, explained.value), indexHeaders(index, ports));
};

export const jobExplanations = { "job.why": why } satisfies Partial<Handlers>;
