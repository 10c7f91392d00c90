import type { RegionView } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { JobListStub } from "#core/model";
import { columns, type Located, regionCell, regionHeader, regionNotes, timestamp } from "#cli/render";
import { confirmPrefix, type Context, hintAtOtherRegions, readAllRegions } from "#cli/shell";

/** The jobs that a command can work with, and what its messages call them. */
interface Kind {
  readonly kind: string;
  readonly isWanted: (job: JobListStub) => boolean;
}

const JOB_FILE = /\.(hcl|nomad|json)$/;
const ANY: Kind = { kind: "job(s)", isWanted: () => true };

/** Only the id and the namespace are known if the caller may not list jobs. */
export type FoundJob = Pick<JobListStub, "id" | "namespace"> & Partial<JobListStub>;

/** Finds the job that has this id, or else the only one whose id begins with it. */
export async function findJob(
  context: Context,
  wanted: string,
  { kind, isWanted }: Kind = ANY,
): Promise<Result<FoundJob>> {
  const found = await context.api.list("jobs.list", JobListStub, { query: { prefix: wanted } });
  // A token may be allowed to dispatch, scale or stop a job without being allowed to list jobs. The argument is then
  // taken as the exact id.
  if (!found.ok && found.failure.code === "denied" && context.namespace !== "*")
    return ok({ id: wanted, namespace: context.namespace || "default" });
  if (!found.ok) return found;
  const matching = found.value.filter(isWanted);
  const exact = matching.filter((job) => job.id === wanted);
  const candidates = exact.length === 1 ? exact : matching;
  if (candidates.length === 0) {
    const hint = JOB_FILE.test(wanted)
      ? "give the id of the job, not the name of its file"
      : await hintAtOtherRegions(context, "jobs.list", JobListStub, { prefix: wanted }, isWanted);
    return err("not_found", noSuchJob(kind, wanted), { hint });
  }
  if (candidates.length > 1) return ambiguous(context, wanted, candidates);
  return ok(candidates[0] as JobListStub);
}

/** Finds a job like `findJob`, for a command that changes the job or runs something in it. */
export async function findJobToChange(context: Context, wanted: string, kind?: Kind): Promise<Result<FoundJob>> {
  return confirmPrefix(context, "job", wanted, await findJob(context, wanted, kind));
}

export interface FoundEverywhere extends Pick<JobListStub, "id" | "namespace"> {
  /** The job in each region that has it. */
  readonly copies: readonly (JobListStub & Required<Located>)[];
  readonly regions: readonly RegionView[];
}

/** Finds a job like `findJob`. Jobs of different regions count as one if they have the same namespace and id. */
export async function findJobInAllRegions(context: Context, wanted: string): Promise<Result<FoundEverywhere>> {
  const found = await readAllRegions(context, "jobs.list", JobListStub, { query: { prefix: wanted } });
  if (!found.ok) return found;
  const { rows, regions } = found.value;
  const exact = rows.filter((job) => job.id === wanted);
  const copies = exact.length > 0 ? exact : rows;
  const [first] = copies;
  if (!first) return err("not_found", noSuchJob(ANY.kind, wanted) + regionNotes(regions).trimEnd());
  const { id, namespace } = first;
  const isOne = copies.every((job) => job.id === id && job.namespace === namespace);
  return isOne ? ok({ id, namespace, copies, regions }) : ambiguous(context, wanted, copies);
}

function noSuchJob(kind: string, wanted: string): string {
  return `No ${kind} with prefix or ID ${JSON.stringify(wanted)} found`;
}

function ambiguous({ namespace }: Context, wanted: string, jobs: readonly JobListStub[]): Result<never> {
  return err(
    "invalid",
    `Prefix ${JSON.stringify(wanted)} matched multiple jobs\n\n${jobTable(jobs, namespace === "*")}`,
  );
}

export function jobTable(jobs: readonly (JobListStub & Located)[], withNamespace: boolean): string {
  const header = [
    ...regionHeader(jobs),
    "ID",
    ...(withNamespace ? ["Namespace"] : []),
    "Type",
    "Priority",
    "Status",
    "Submit Date",
  ];
  const rows = jobs.map((job) => [
    ...regionCell(job),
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
