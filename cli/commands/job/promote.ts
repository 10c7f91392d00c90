import { err } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { actionFlags, actOnDeployment, groupFlag, promotionBody } from "./act-on-deployment.ts";
import { findJobToChange } from "./find.ts";
import { latestDeployment } from "./latest-deployment.ts";

export const command: Command = {
  path: ["job", "promote"],
  summary: "Promote a job's canaries",
  usage: "[options] <job>",
  help: "Promotes the canaries of the job's latest deployment, so that the new version replaces the old one. All of them must\nbe healthy.",
  usesApi: true,
  flags: [groupFlag, ...actionFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const [wanted, ...others] = context.args;
  if (wanted === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const deployment = await latestDeployment(context, id, namespace);
  if (!deployment.ok) return fail(context, "Error retrieving deployments: ", deployment.failure);
  if (deployment.value === undefined)
    return fail(context, "", err("not_found", `Job ${JSON.stringify(id)} has no deployment to promote`).failure);
  const failure = `Error promoting deployment ${JSON.stringify(deployment.value.id)} for job ${JSON.stringify(id)}`;
  const body = promotionBody(context);
  return actOnDeployment(context, deployment.value, { endpoint: "deployment.promote", body, failure });
}
