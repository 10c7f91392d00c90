import { refuseJobContent } from "#core/acl";
import { err, type Result } from "#core/base";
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
  mismatch = "Job ID does not match name",
): Promise<Result<Admission>> {
  const { job } = sent;
  if (typeof job !== "object" || job === null) return err("bad_request", "Job must be specified", { field: "Job" });
  const ownId = idOf(job);
  if (request.auditDetails) request.auditDetails["job"] = ownId;
  if (ownId === "") return err("bad_request", "Job ID hasn't been provided", { field: "Job.ID" });
  if (id !== undefined && ownId !== id) return err("bad_request", mismatch, { field: "Job.ID" });
  const admitted = await ports.jobs.admit(job, contextOf(sent, request, ports), request.body);
  const denial = admitted.ok && refuseJobContent(request.caller, admitted.value.job);
  return denial ? { ok: false, failure: denial } : admitted;
}

/** Returns the region and namespace of the job in a body. A job for another region has been forwarded before this. */
export function contextOf({ namespace }: SentJob, request: ApiRequest, ports: HttpPorts): AdmissionContext {
  return { region: ports.region, namespace: request.namedNamespace ?? (namespace || undefined) };
}

/** Returns the id of a job that is not decoded yet. Field names are matched regardless of case. */
function idOf(job: object): string {
  const value = Object.entries(job).find(([key]) => key.toLowerCase() === "id")?.[1] as unknown;
  return typeof value === "string" ? value : "";
}
