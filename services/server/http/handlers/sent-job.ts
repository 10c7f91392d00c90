import { refuseJobContent } from "#core/acl";
import { err, ok, type Result } from "#core/base";
import type { Admission, AdmissionContext } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { type ApiRequest, noPath } from "../request.ts";

/** The parts of a request body that say which job it is about, and in which region and namespace. */
export interface SentJob {
  readonly job: unknown;
  readonly region: string;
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
  mismatch = "Job ID does not match name",
): Promise<Result<Admission>> {
  const { job } = sent;
  if (typeof job !== "object" || job === null) return err("bad_request", "Job must be specified", { field: "Job" });
  const own = fieldsOf(job);
  if (request.auditDetails) request.auditDetails["job"] = own.id;
  if (own.id === "") return err("bad_request", "Job ID hasn't been provided", { field: "Job.ID" });
  if (id !== undefined && own.id !== id) return err("bad_request", mismatch, { field: "Job.ID" });
  const context = contextOf(sent, job, request, ports);
  const admitted = context.ok ? await ports.jobs.admit(job, context.value, request.body) : context;
  const denial = admitted.ok && refuseJobContent(request.caller, admitted.value.job);
  return denial ? { ok: false, failure: denial } : admitted;
}

/** Returns the region and namespace of the job in a body. Fails if the job is meant for another region. */
export function contextOf(
  { region, namespace }: SentJob,
  job: object,
  request: ApiRequest,
  ports: HttpPorts,
): Result<AdmissionContext> {
  const wanted = region || fieldsOf(job).region;
  if (wanted !== "" && wanted !== "global" && wanted !== ports.region) return noPath(wanted, ports);
  return ok({ region: ports.region, namespace: request.namedNamespace ?? (namespace || undefined) });
}

/** Returns the id and region of a job that is not decoded yet. Field names are matched regardless of case. */
function fieldsOf(job: object): { readonly id: string; readonly region: string } {
  const find = (name: string): string => {
    const value = Object.entries(job).find(([key]) => key.toLowerCase() === name)?.[1] as unknown;
    return typeof value === "string" ? value : "";
  };
  return { id: find("id"), region: find("region") };
}
