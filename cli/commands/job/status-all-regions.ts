import { AllocListStub, Deployment, Evaluation, JobListStub } from "#core/model";
import { encodeJson, encodeValue } from "#core/wire";
import {
  allocationTable,
  columns,
  idShower,
  keyValues,
  type Located,
  regionCell,
  regionNotes,
  timestamp,
} from "#cli/render";
import { type Context, fail, readAllRegions, type RegionRows, showFormatted, wantsFormatted } from "#cli/shell";
import { findJobInAllRegions, type FoundEverywhere, jobTable, statusText } from "./find.ts";
import { SUMMARY_HEADER, summaryRows } from "./summary.ts";

export async function listInAllRegions(context: Context): Promise<number> {
  const jobs = await readAllRegions(context, "jobs.list", JobListStub);
  if (!jobs.ok) return fail(context, "Error querying jobs: ", jobs.failure);
  const { response, rows, regions } = jobs.value;
  if (wantsFormatted(context)) return showFormatted(context, response.body);
  const table = rows.length === 0 ? "No running jobs" : jobTable(rows, context.namespace === "*");
  context.io.out(`${table}\n${regionNotes(regions)}`);
  return 0;
}

export async function showInAllRegions(context: Context, wanted: string): Promise<number> {
  const { flags, io } = context;
  const found = await findJobInAllRegions(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace, copies, regions } = found.value;
  const head = `${keyValues([
    ["ID", id],
    ["Namespace", namespace],
  ])}\n\nRegions\n${copyTable(copies)}\n`;
  if (flags.bool("short") && !wantsFormatted(context)) {
    io.out(head + regionNotes(regions));
    return 0;
  }
  const [params, query] = [{ id }, { namespace }];
  const all = flags.bool("all-allocs") || undefined;
  const [allocs, deployments] = await Promise.all([
    readAllRegions(context, "job.allocations", AllocListStub, { params, query: { ...query, all } }),
    readAllRegions(context, "job.deployment", Deployment, { params, query }),
  ]);
  if (!allocs.ok) return fail(context, "Error querying job allocations: ", allocs.failure);
  if (!deployments.ok) return fail(context, "Error querying latest job deployment: ", deployments.failure);
  if (wantsFormatted(context)) return showFormatted(context, partsJson(found.value, allocs.value, deployments.value));
  const verbose = flags.bool("verbose");
  const placed = allocs.value.rows;
  const evaluations = verbose || flags.bool("evals") ? await evaluationTable(context, found.value) : "";
  const sections = Object.entries({
    Summary: summaryTable(copies),
    Evaluations: evaluations,
    "Latest Deployments": deployments.value.rows.length > 0 && deploymentTable(deployments.value.rows, verbose),
    Allocations: placed.length === 0 ? "No allocations found" : allocationTable(placed, verbose, context.nowMs()),
  }).flatMap(([title, text]) => (text ? `\n${title}\n${text}\n` : []));
  const missing = allocs.value.regions
    .filter(({ region, data }) => data === null && copies.some((copy) => copy.region === region))
    .map(({ region }) => `The allocations in region ${region} are not known.\n`);
  io.out(head + sections.join("") + regionNotes(regions) + missing.join(""));
  return 0;
}

/** Returns the output for `-json` and `-t`, which has one object for each region. */
function partsJson(job: FoundEverywhere, allocs: RegionRows<unknown>, deployments: RegionRows<unknown>): string {
  const dataIn = ({ regions }: RegionRows<unknown>, name: string): unknown =>
    regions.find(({ region }) => region === name)?.data ?? null;
  const parts = job.regions.map(({ region, status, error, ageNs }) => {
    const copy = job.copies.find((each) => each.region === region);
    const head = encodeValue({ Region: region, Status: status, Error: error, Age: ageNs });
    const rest = encodeValue({ Allocations: dataIn(allocs, region), LatestDeployment: dataIn(deployments, region) });
    return `${head.slice(0, -1)},"Job":${copy ? encodeJson(JobListStub, copy) : "null"},${rest.slice(1)}`;
  });
  return `[${parts.join(",")}]`;
}

function copyTable(copies: readonly (JobListStub & Located)[]): string {
  const rows = copies.map((job) => [
    ...regionCell(job),
    job.type,
    job.priority,
    statusText(job),
    timestamp(job.submitTimeMs),
  ]);
  return columns([["Region", "Type", "Priority", "Status", "Submit Date"], ...rows]);
}

function summaryTable(copies: readonly (JobListStub & Located)[]): string {
  const rows = copies.flatMap((job) => summaryRows(job.jobSummary).map((row) => [...regionCell(job), ...row]));
  return columns([["Region", ...SUMMARY_HEADER], ...rows]);
}

function deploymentTable(deployments: readonly (Deployment & Located)[], verbose: boolean): string {
  const show = idShower(verbose);
  const rows = deployments.map((row) => [
    ...regionCell(row),
    show(row.id),
    row.jobVersion,
    row.status,
    row.statusDescription,
  ]);
  return columns([["Region", "ID", "Job Version", "Status", "Description"], ...rows]);
}

async function evaluationTable(context: Context, { id, namespace }: FoundEverywhere): Promise<string> {
  const found = await readAllRegions(context, "job.evaluations", Evaluation, { params: { id }, query: { namespace } });
  if (!found.ok) return found.failure.message;
  const show = idShower(context.flags.bool("verbose"));
  const rows = found.value.rows.map((row) => [
    ...regionCell(row),
    show(row.id),
    row.priority,
    row.triggeredBy,
    row.status,
  ]);
  return columns([["Region", "ID", "Priority", "Triggered By", "Status"], ...rows]);
}
