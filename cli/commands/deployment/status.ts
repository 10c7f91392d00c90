import { parseDuration } from "#core/values";
import { deploymentText } from "#cli/render";
import { explainWaiting, followDeployment, regionsText } from "#cli/commands/job";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  uiHint,
  wantsFormatted,
} from "#cli/shell";
import { findDeployment } from "./find.ts";

const POLL_MS_MAX = 3_600_000;

export const command: Command = {
  path: ["deployment", "status"],
  summary: "Display the status of a deployment",
  usage: "[options] <deployment id>",
  help: "Shows the progress of a deployment. For a multi-region job, it shows all regions.",
  usesApi: true,
  flags: [
    ...jsonAndTemplateFlags,
    { name: "monitor", type: "bool", help: "Follows the deployment until it ends. The exit code is 1 if it fails." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
    {
      name: "wait",
      type: "text",
      value: "duration",
      help: "The time between two updates with -monitor. The default is 1s.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <deployment id>");
  const pollNs = parseDuration(flags.text("wait") ?? "1s");
  const pollMs = typeof pollNs === "number" ? pollNs / 1e6 : 0;
  if (pollMs < 1 || pollMs > POLL_MS_MAX)
    return failUsage(context, "-wait needs a duration from 1ms to 1h, such as 2s");
  const found = await findDeployment(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, jobId, namespace } = found.value;
  if (wantsFormatted(context)) {
    const answer = await api.call("deployment.read", { params: { id } });
    const prefix = "Error retrieving deployment: ";
    return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
  }
  if (flags.bool("monitor")) return followDeployment(context, id, flags.bool("verbose"), pollMs);
  const regions = found.value.isMultiregion
    ? await regionsText(context, found.value, flags.bool("verbose"))
    : undefined;
  io.out(`${deploymentText(found.value, flags.bool("verbose"), regions)}\n`);
  if (found.value.status === "running") await explainWaiting(context, found.value);
  const page = `jobs/${encodeURIComponent(jobId)}${namespace === "default" ? "" : `@${namespace}`}/deployments`;
  await uiHint(context, "View all deployments for this job", page);
  return 0;
}
