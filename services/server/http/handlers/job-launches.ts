import { err, type Result } from "#core/base";
import { warningText } from "#core/jobspec";
import { JobDispatchRequest, JobDispatchResponse, PeriodicForceResponse } from "#core/model";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { Launched } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";
import { submitterOf } from "./submitter.ts";

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

const force: Handler = async (request, ports) => {
  const launched = await ports.jobs.forceLaunch(request.namespace, idOf(request), submitterOf(request));
  if (!launched.ok) return failed(launched.failure);
  const { evalId, index } = launched.value;
  const body = { evalId, evalCreateIndex: index, index };
  return json(encodeJson(PeriodicForceResponse, body), writeHeaders(index));
};

const dispatch: Handler = async (request, ports) => {
  const body = decodeBody(JobDispatchRequest, request.body);
  if (!body.ok) return failed(body.failure);
  if (body.value.jobId !== "" && body.value.jobId !== idOf(request))
    return failed(err("bad_request", "Job ID does not match", { field: "JobID" }).failure);
  return runDispatch(request, ports, body.value);
};

const dispatchPayload: Handler = (request, ports) =>
  runDispatch(request, ports, empty(JobDispatchRequest, { payload: request.bodyBytes }));

async function runDispatch(request: ApiRequest, ports: HttpPorts, body: JobDispatchRequest): Promise<Reply> {
  const { payload, meta, priority, idPrefixTemplate: idPrefix } = body;
  const launched = await ports.jobs.dispatch({
    namespace: request.namespace,
    jobId: idOf(request),
    payload,
    meta,
    priority,
    idPrefix,
    idempotencyToken: request.query("idempotency_token") ?? "",
    submitter: submitterOf(request),
  });
  return dispatchReply(launched);
}

function dispatchReply(launched: Result<Launched & { readonly warnings: readonly string[] }>): Reply {
  if (!launched.ok) return failed(launched.failure);
  const { jobId: dispatchedJobId, jobCreateIndex, index, evalId } = launched.value;
  const body = {
    dispatchedJobId,
    evalId,
    evalCreateIndex: evalId === "" ? 0 : index,
    jobCreateIndex,
    index,
    warnings: warningText(launched.value.warnings),
  };
  return json(encodeJson(JobDispatchResponse, body), writeHeaders(index));
}

export const jobLaunches = {
  "job.periodic.force": force,
  "job.dispatch": dispatch,
  "job.dispatch.payload": dispatchPayload,
} satisfies Partial<Handlers>;
