import { Deployment } from "#core/model";
import { deploymentTable } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["deployment", "list"],
  summary: "List all deployments",
  usage: "[options]",
  help: "Lists the rollouts of job versions, the newest first.",
  usesApi: true,
  flags: [
    { name: "filter", type: "text", value: "expression", help: "Lists only deployments that match the expression." },
    ...jsonAndTemplateFlags,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const query = { filter: flags.text("filter") };
  const prefix = "Error retrieving deployments: ";
  if (wantsFormatted(context)) {
    const answer = await api.call("deployments.list", { query });
    return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
  }
  const deployments = await api.list("deployments.list", Deployment, { query });
  if (!deployments.ok) return fail(context, prefix, deployments.failure);
  if (deployments.value.length === 0) io.out("No deployments found\n");
  else io.out(`${deploymentTable(deployments.value, flags.bool("verbose"))}\n`);
  return 0;
}
