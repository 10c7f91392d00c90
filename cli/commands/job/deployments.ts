import { Deployment } from "#core/model";
import { deploymentTable, deploymentText } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findJob } from "./find.ts";
import { latestDeployment } from "./latest-deployment.ts";

export const command: Command = {
  path: ["job", "deployments"],
  summary: "List deployments for a job",
  usage: "[options] <job>",
  help: "Lists the rollouts of a job's versions, the newest first.",
  usesApi: true,
  flags: [
    { name: "all", type: "bool", help: "Includes deployments of earlier jobs with the same id." },
    ...jsonAndTemplateFlags,
    { name: "latest", type: "bool", help: "Shows only the newest deployment, in detail." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const [wanted, ...others] = args;
  if (wanted === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const options = { params: { id }, query: { namespace, all: flags.bool("all") || undefined } };
  const prefix = "Error retrieving deployments: ";
  if (wantsFormatted(context)) {
    const answer = await api.call(flags.bool("latest") ? "job.deployment" : "job.deployments", options);
    return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
  }
  if (flags.bool("latest")) {
    const latest = await latestDeployment(context, id, namespace);
    if (!latest.ok) return fail(context, prefix, latest.failure);
    io.out(latest.value ? `${deploymentText(latest.value, flags.bool("verbose"))}\n` : "No deployment found\n");
    return 0;
  }
  const deployments = await api.list("job.deployments", Deployment, options);
  if (!deployments.ok) return fail(context, prefix, deployments.failure);
  if (deployments.value.length === 0) io.out("No deployments found\n");
  else io.out(`${deploymentTable(deployments.value, flags.bool("verbose"))}\n`);
  return 0;
}
