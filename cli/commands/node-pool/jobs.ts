import { JobListStub } from "#core/model";
import { jobTable } from "#cli/commands/job";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  listFlags,
  nextPageHint,
  pageQuery,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findPool } from "./find.ts";

export const command: Command = {
  path: ["node", "pool", "jobs"],
  summary: "Fetch a list of jobs in a node pool",
  usage: "[options] <node pool>",
  help: "Lists the jobs that may run only on nodes of this node pool.",
  usesApi: true,
  flags: listFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io, namespace } = context;
  if (args[0] === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <node pool>");
  const pool = await findPool(context, args[0]);
  if (!pool.ok) return fail(context, "Error retrieving node pool: ", pool.failure);
  const request = { params: { name: pool.value.name }, query: pageQuery(context) };
  const answer = await api.call("pool.jobs", request);
  if (!answer.ok) return fail(context, "Error querying jobs: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const jobs = api.rowsOf(answer.value, JobListStub);
  if (!jobs.ok) return fail(context, "Error querying jobs: ", jobs.failure);
  io.out(jobs.value.length === 0 ? "No jobs\n" : `${jobTable(jobs.value, namespace === "*")}\n`);
  nextPageHint(context, answer.value, "node pool jobs", pool.value.name);
  return 0;
}
