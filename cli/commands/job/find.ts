import { err, ok, type Result } from "#core/base";
import { JobListStub } from "#core/model";
import { columns, timestamp } from "#cli/render";
import type { Context } from "#cli/shell";

/** The jobs that a command can work with, and what its messages call them. */
interface Kind {
  readonly kind: string;
  readonly isWanted: (job: JobListStub) => boolean;
}

const ANY: Kind = { kind: "job(s)", isWanted: () => true };

/** Finds the job that has this id, or else the only one whose id begins with it. */
export async function findJob(
  context: Context,
  wanted: string,
  { kind, isWanted }: Kind = ANY,
): Promise<Result<Pick<JobListStub, "id" | "namespace"> & Partial<JobListStub>>> {
  const found = await context.api.list("jobs.list", JobListStub, { query: { prefix: wanted } });
  // A token may be allowed to dispatch, scale or stop a job without being allowed to list jobs. The argument is then
  // taken as the exact id.
  if (!found.ok && found.failure.code === "denied" && context.namespace !== "*")
    return ok({ id: wanted, namespace: context.namespace || "default" });
  if (!found.ok) return found;
  const matching = found.value.filter(isWanted);
  const exact = matching.filter((job) => job.id === wanted);
  const candidates = exact.length === 1 ? exact : matching;
  if (candidates.length === 0) return err("not_found", `No ${kind} with prefix or ID ${JSON.stringify(wanted)} found`);
  if (candidates.length > 1) {
    const table = jobTable(candidates, context.namespace === "*");
    return err("invalid", `Prefix ${JSON.stringify(wanted)} matched multiple jobs\n\n${table}`);
  }
  return ok(candidates[0] as JobListStub);
}

export function jobTable(jobs: readonly JobListStub[], withNamespace: boolean): string {
  const header = ["ID", ...(withNamespace ? ["Namespace"] : []), "Type", "Priority", "Status", "Submit Date"];
  const rows = jobs.map((job) => [
    job.id,
    ...(withNamespace ? [job.namespace] : []),
    typeText(job),
    job.priority,
    statusText(job),
    timestamp(job.submitTimeMs),
  ]);
  return columns([header, ...rows]);
}

function typeText(job: JobListStub): string {
  if (job.periodic) return `${job.type}/periodic`;
  return job.parameterizedJob ? `${job.type}/parameterized` : job.type;
}

export function statusText(job: { readonly status: string; readonly stop: boolean }): string {
  return job.stop ? `${job.status} (stopped)` : job.status;
}

/** Returns the path of a job's page in the web UI. */
export function jobPage(job: { readonly id: string; readonly namespace: string }): string {
  return `jobs/${encodeURIComponent(job.id)}@${job.namespace || "default"}`;
}
