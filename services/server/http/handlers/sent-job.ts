import { refuseJobContent, teamOf } from "#core/acl";
import { err, ok, type Result } from "#core/base";
import type { Admission, AdmissionContext } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";

/** The parts of a request body that say which job it is about, and in which namespace. */
export interface SentJob {
  readonly job: unknown;
  readonly namespace: string;
}

/**
 * Completes and checks the job in a request body. `id` is the job id from the path. If the job has another id, the request is
 * refused with the message `mismatch`.
 */
export async function admitSent(
  sent: SentJob,
  request: ApiRequest,
  ports: HttpPorts,
  id: string | undefined,
  mismatch?: string,
): Promise<Result<Admission>> {
  const named = nameSent(sent, request, ports, id, mismatch);
  const admitted = named.ok ? await ports.jobs.admit(sent.job, named.value.context, request.body) : named;
  const denial = admitted.ok && refuseJobContent(request.caller, admitted.value.job);
  return denial ? { ok: false, failure: denial } : admitted;
}

interface NamedJob {
  readonly id: string;
  readonly namespace: string;
  readonly isMultiregion: boolean;
  readonly context: AdmissionContext;
}

/** Finds out which job a request body is about, without decoding it. The arguments are those of `admitSent`. */
export function nameSent(
  sent: SentJob,
  request: ApiRequest,
  ports: HttpPorts,
  id: string | undefined,
  mismatch = "Job ID does not match name",
): Result<NamedJob> {
  const { job } = sent;
  if (typeof job !== "object" || job === null) return err("bad_request", "Job must be specified", { field: "Job" });
  const ownId = textOf(job, "id");
  if (request.auditDetails) request.auditDetails["job"] = ownId;
  if (ownId === "") return err("bad_request", "Job ID hasn't been provided", { field: "Job.ID" });
  if (id !== undefined && ownId !== id) return err("bad_request", mismatch, { field: "Job.ID" });
  const context = contextOf(sent, request, ports);
  const namespace = context.namespace ?? (textOf(job, "namespace") || "default");
  return ok({ id: ownId, namespace, isMultiregion: Boolean(memberOf(job, "multiregion")), context });
}

/**
 * Returns the region and namespace of the job in a body. The region is always this one, because a job for another
 * region is forwarded before it gets here.
 */
export function contextOf({ namespace }: SentJob, request: ApiRequest, ports: HttpPorts): AdmissionContext {
  return {
    region: ports.region,
    namespace: request.namedNamespace ?? (namespace || undefined),
    team: teamOf(request.caller),
  };
}

function textOf(job: object, name: string): string {
  const value = memberOf(job, name);
  return typeof value === "string" ? value : "";
}

/**
 * Returns a field of a job that is not decoded yet. As in the decoder, names are matched regardless of case, and the last
 * value that is not null counts. Otherwise, a body could show one job here and register another.
 */
function memberOf(job: object, name: string): unknown {
  return Object.entries(job).findLast(([key, value]) => value !== null && key.toLowerCase() === name)?.[1];
}
