import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findJobToChange } from "./find.ts";

export const command: Command = {
  path: ["job", "tag", "unset"],
  summary: "Remove a tag from a job version",
  usage: "[options] <job>",
  help: "Removes a tag from a version. After that, the region keeps the version only while it is one of the newest or is running.",
  usesApi: true,
  flags: [{ name: "name", type: "text", value: "tag", help: "The name of the tag." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const name = flags.text("name");
  if (!name) return failUsage(context, "A version tag name is required");
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const answer = await api.call("job.untag", { params: { id, name }, query: { namespace } });
  if (!answer.ok) return fail(context, "Error tagging job version: ", answer.failure);
  io.out(`Tag ${JSON.stringify(name)} removed from job ${JSON.stringify(id)}\n`);
  return 0;
}
