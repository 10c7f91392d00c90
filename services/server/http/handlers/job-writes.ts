import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { warningText } from "#core/jobspec";
import { JobDeregisterResponse, JobRegisterResponse, JobSubmission } from "#core/model";
import { bool, int, ref, struct, any, text as textField } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { Registered } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { failed, type Headers, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody, decodeSharedBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";
import { endsMultiregion, hasRegions, registerInRegions, stopInRegions } from "./multiregion.ts";
import { admitSent, nameSent } from "./sent-job.ts";
import { submitterOf } from "./submitter.ts";

/** The body of a registration. The job stays undecoded here: `admitSent` decodes and checks it. */
export const RegisterBody = struct("JobRegisterRequest", {
  job: any(1),
  submission: ref(2, () => JobSubmission, { nullable: true }),
  enforceIndex: bool(3),
  jobModifyIndex: int(4),
  preserveCounts: bool(5),
  preserveResources: bool(6),
  evalPriority: int(7),
  region: textField(8),
  namespace: textField(9),
  policyOverride: bool(10),
  checkToken: textField(120),
});

const register: Handler = (request, ports) => registerAs(request, ports, undefined);
const update: Handler = (request, ports) => registerAs(request, ports, request.params["id"]);

async function registerAs(request: ApiRequest, ports: HttpPorts, id: string | undefined): Promise<Reply> {
  const registered = await runRegister(request, ports, id);
  return registered.ok ? registerReply(registered.value) : failed(registered.failure);
}

async function runRegister(request: ApiRequest, ports: HttpPorts, id: string | undefined): Promise<Result<Registered>> {
  const body = decodeSharedBody(RegisterBody, request);
  if (!body.ok) return body;
  const named = nameSent(body.value, request, ports, id);
  if (!named.ok) return named;
  const { namespace, isMultiregion } = named.value;
  if (isMultiregion || body.value.checkToken !== "" || endsMultiregion(ports.state.store(), namespace, named.value.id))
    return registerInRegions({ ...body.value, namespace }, "register", request, ports);
  const admitted = await admitSent(body.value, request, ports, id);
  if (!admitted.ok) return admitted;
  const { enforceIndex, jobModifyIndex, preserveCounts, preserveResources, evalPriority, submission } = body.value;
  return ports.jobs.register({
    ...admitted.value,
    submitter: submitterOf(request, body.value.policyOverride),
    submission,
    enforceIndex,
    jobModifyIndex,
    preserveCounts,
    preserveResources,
    evalPriority,
  });
}

export function registerReply(registered: Registered, headers: Headers = {}, knownLeader = false): Reply {
  const { evalId, index, evalCreateIndex, jobModifyIndex, rolloutId = "" } = registered;
  const warnings = warningText(registered.warnings);
  const body = {
    evalId,
    evalCreateIndex,
    jobModifyIndex,
    warnings,
    index,
    lastContactNs: 0,
    knownLeader,
    rolloutId,
    nextToken: "",
  };
  return json(encodeJson(JobRegisterResponse, body), { ...writeHeaders(index), ...headers });
}

const deregister: Handler = async (request, ports) => {
  const flags = deregisterFlags(request);
  if (!flags.ok) return failed(flags.failure);
  const isGlobal = queryBool(request.query, "global");
  if (!isGlobal.ok) return failed(isGlobal.failure);
  const stop = { namespace: request.namespace, jobId: request.params["id"] ?? "", ...flags.value };
  const done = await (isGlobal.value && hasRegions(ports.state.store(), stop.namespace, stop.jobId)
    ? stopInRegions(stop, request, ports)
    : ports.jobs.deregister(stop));
  if (!done.ok) return failed(done.failure);
  const { evalId, evalCreateIndex, jobModifyIndex, index, rolloutId = "" } = done.value;
  const volumes = { volumeEvalId: "", volumeEvalIndex: 0 };
  const body = {
    evalId,
    evalCreateIndex,
    jobModifyIndex,
    ...volumes,
    rolloutId,
    index,
    lastContactNs: 0,
    knownLeader: false,
    nextToken: "",
  };
  return json(encodeJson(JobDeregisterResponse, body), writeHeaders(index));
};

function deregisterFlags(
  request: ApiRequest,
): Result<{ purge: boolean; noShutdownDelay: boolean; evalPriority: number }> {
  const purge = queryBool(request.query, "purge");
  if (!purge.ok) return purge;
  const noShutdownDelay = queryBool(request.query, "no_shutdown_delay");
  if (!noShutdownDelay.ok) return noShutdownDelay;
  const priority = request.query("eval_priority") ?? "";
  const evalPriority = priority === "" ? 0 : Number(priority);
  if (!Number.isInteger(evalPriority)) {
    return err(
      "invalid",
      `Failed to parse value of "eval_priority" (${priority}) as an int: strconv.Atoi: parsing ${JSON.stringify(priority)}: invalid syntax`,
      { field: "eval_priority" },
    );
  }
  return ok({ purge: purge.value, noShutdownDelay: noShutdownDelay.value, evalPriority });
}

const EvalOptions = struct("EvalOptions", { forceReschedule: bool(1) });
export const EvaluateBody = struct("JobEvaluateRequest", {
  evalOptions: ref(1, () => EvalOptions, { nullable: true }),
});

const evaluate: Handler = async (request, ports) => {
  const body = decodeBody(EvaluateBody, request.body || "{}");
  if (!body.ok) return failed(body.failure);
  const forcesRetry = body.value.evalOptions?.forceReschedule;
  const done = await ports.jobs.evaluate(request.namespace, request.params["id"] ?? "", forcesRetry);
  return done.ok ? registerReply(done.value) : failed(done.failure);
};

export const jobWrites = {
  "jobs.register": register,
  "job.update": update,
  "job.deregister": deregister,
  "job.evaluate": evaluate,
} satisfies Partial<Handlers>;
