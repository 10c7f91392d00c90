import { teamOf } from "#core/acl";
import { queryBool } from "#core/api";
import { err } from "#core/base";
import { JobPlanResponse, JobValidateResponse } from "#core/model";
import { any, bool, struct, text as textField } from "#core/schema";
import { encodeJson } from "#core/wire";
import { redactedPlan } from "../access/redaction.ts";
import { failed, json, writeHeaders } from "../reply.ts";
import { decodeBody, decodeSharedBody } from "../request.ts";
import { type Handler, type Handlers, withFlags } from "./handler.ts";
import { removalWarnings, unknownRegionWarnings } from "./multiregion.ts";
import { admitSent, contextOf } from "./sent-job.ts";
import { submitterOf } from "./submitter.ts";

const BAD_REQUEST = 400;

export const ParseBody = struct("JobsParseRequest", {
  jobHcl: textField(1),
  variables: textField(2),
  canonicalize: bool(3),
});

export const ValidateBody = struct("JobValidateRequest", {
  job: any(1),
  region: textField(2),
  namespace: textField(3),
});

export const PlanBody = struct("JobPlanRequest", {
  job: any(1),
  diff: bool(2),
  policyOverride: bool(3),
  region: textField(4),
  namespace: textField(5),
  explain: bool(6),
});

const parse = withFlags(
  (request) => queryBool(request.query, "diagnostics"),
  async (request, ports, wantsDiagnostics) => {
    const body = decodeBody(ParseBody, request.body);
    if (!body.ok) return failed(body.failure);
    const parsed = await ports.jobs.parse(body.value, teamOf(request.caller));
    if (!parsed.ok) return failed(parsed.failure);
    const { job, message, advice, diagnostics } = parsed.value;
    if (wantsDiagnostics) {
      const answer = `{"Job":${job ?? "null"},"Diagnostics":${diagnostics}}`;
      return job === undefined ? { kind: "json", json: answer, status: BAD_REQUEST } : json(answer);
    }
    return job === undefined ? failed(err("bad_request", message, { hint: advice }).failure) : json(job);
  },
);

const validate: Handler = async (request, ports) => {
  const body = decodeSharedBody(ValidateBody, request);
  if (!body.ok) return failed(body.failure);
  const { job } = body.value;
  if (typeof job !== "object" || job === null)
    return failed(err("bad_request", "Job must be specified", { field: "Job" }).failure);
  const context = contextOf(body.value, request, ports);
  const warnings = unknownRegionWarnings(job, ports.agent.regions());
  const validated = await ports.jobs.validate(job, context, request.body, submitterOf(request), warnings);
  return validated.ok ? json(encodeJson(JobValidateResponse, validated.value)) : failed(validated.failure);
};

const plan: Handler = async (request, ports) => {
  const body = decodeSharedBody(PlanBody, request);
  if (!body.ok) return failed(body.failure);
  const admitted = await admitSent(body.value, request, ports, request.params["id"], "Job ID does not match");
  if (!admitted.ok) return failed(admitted.failure);
  const { job, warnings } = admitted.value;
  const admission = { job, warnings: [...warnings, ...removalWarnings(ports.state.store(), job)] };
  const planned = await ports.jobs.plan(admission, body.value, submitterOf(request, body.value.policyOverride));
  if (!planned.ok) return failed(planned.failure);
  const { plan: found, diff } = planned.value;
  // The diff is already JSON. `"Diff":null` cannot match inside a string, because quotes are escaped there.
  const text = encodeJson(JobPlanResponse, redactedPlan(found, request.caller)).replace(
    '"Diff":null',
    () => `"Diff":${diff}`,
  );
  return json(text, writeHeaders(found.index));
};

export const jobPlans = {
  "jobs.parse": parse,
  "job.validate": validate,
  "job.plan": plan,
} satisfies Partial<Handlers>;
