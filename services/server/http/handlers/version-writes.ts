import { refuseJobContent } from "#core/acl";
import { err, orThrow, type Result } from "#core/base";
import { Job, JobVersionTag } from "#core/model";
import { bool, empty, int, struct, text as textField } from "#core/schema";
import { encodeJson, encodeValue, parseJson } from "#core/wire";
import type { Registered, Registration, Tagged } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";
import { registerReply } from "./job-writes.ts";
import { endsMultiregion, registerInRegions } from "./multiregion.ts";
import { submitterOf } from "./submitter.ts";

export const RevertBody = struct("JobRevertRequest", {
  jobId: textField(1),
  jobVersion: int(2),
  enforcePriorVersion: int(3, { nullable: true }),
  consulToken: textField(4),
  vaultToken: textField(5),
});

export const StableBody = struct("JobStabilityRequest", { jobId: textField(1), jobVersion: int(2), stable: bool(3) });

export const TagBody = struct("JobTagRequest", { version: int(1), latest: bool(2), description: textField(3) });

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

/** Refuses a request whose body and path name different jobs. */
function refuseOtherId(request: ApiRequest, jobId: string): Reply | undefined {
  if (jobId === "") return failed(err("bad_request", "JobID must be specified", { field: "JobID" }).failure);
  if (jobId === idOf(request)) return undefined;
  return failed(err("bad_request", "Job ID does not match", { field: "JobID" }).failure);
}

const revert: Handler = async (request, ports) => {
  const body = decodeBody(RevertBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { jobId, jobVersion, enforcePriorVersion } = body.value;
  const refusal = refuseOtherId(request, jobId);
  if (refusal) return refusal;
  const earlier = ports.state.store().jobVersion(request.namespace, jobId, jobVersion);
  const denial = earlier && refuseJobContent(request.caller, earlier);
  if (denial) return failed(denial);
  const reversion = ports.jobs.reversion({
    namespace: request.namespace,
    jobId,
    version: jobVersion,
    priorVersion: enforcePriorVersion ?? undefined,
    submitter: submitterOf(request),
  });
  const isEnforced = enforcePriorVersion !== null;
  const reverted = reversion.ok ? await registerEarlier(reversion.value, isEnforced, request, ports) : reversion;
  if (!reverted.ok) return failed(reverted.failure);
  // Nomad sends these headers with fixed values, and only for this write.
  return registerReply(reverted.value, { "X-Nomad-KnownLeader": "false", "X-Nomad-LastContact": "0" });
};

function registerEarlier(
  registration: Registration,
  isEnforced: boolean,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Result<Registered>> {
  const { job } = registration;
  const { namespace } = job;
  if (job.multiregion === null && !endsMultiregion(ports.state.store(), namespace, job.id))
    return ports.jobs.register(registration, "revert");
  const copy = orThrow(parseJson(encodeJson(Job, job)));
  // Another rollout may commit a newer version first. If the caller enforces a prior version, the rollout therefore
  // checks the job's modify index again.
  const options = { namespace, enforceIndex: isEnforced, checkToken: "", policyOverride: false };
  return registerInRegions({ ...registration, ...options, job: copy }, "revert", request, ports);
}

const stable: Handler = async (request, ports) => {
  const body = decodeBody(StableBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { jobId, jobVersion: version, stable: isStable } = body.value;
  const refusal = refuseOtherId(request, jobId);
  if (refusal) return refusal;
  const marked = await ports.jobs.setStable(
    { namespace: request.namespace, jobId, version, stable: isStable },
    submitterOf(request),
  );
  if (!marked.ok) return failed(marked.failure);
  const { index } = marked.value;
  return json(encodeValue({ Index: index }), writeHeaders(index));
};

const tag: Handler = async (request, ports) => {
  const body = decodeBody(TagBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { version, latest, description } = body.value;
  return tagReply(await ports.jobs.tag({ ...nameOf(request), description, version: latest ? undefined : version }));
};

const untag: Handler = async (request, ports) => tagReply(await ports.jobs.untag(nameOf(request)));

function nameOf(request: ApiRequest): { readonly namespace: string; readonly jobId: string; readonly name: string } {
  return { namespace: request.namespace, jobId: idOf(request), name: request.params["name"] ?? "" };
}

/** Answers with the fields of the tag and those of a write. If the tag was removed, its fields are empty. */
function tagReply(tagged: Result<Tagged>): Reply {
  if (!tagged.ok) return failed(tagged.failure);
  const { tag: given, index } = tagged.value;
  const write = encodeValue({ Index: index, KnownLeader: false, LastContact: 0, NextToken: "" });
  return json(`${encodeJson(JobVersionTag, given ?? empty(JobVersionTag)).slice(0, -1)},${write.slice(1)}`);
}

export const versionWrites = {
  "job.revert": revert,
  "job.stable": stable,
  "job.tag": tag,
  "job.untag": untag,
} satisfies Partial<Handlers>;
