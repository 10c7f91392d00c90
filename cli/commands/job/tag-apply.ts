import { Job } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findJobToChange } from "./find.ts";

export const command: Command = {
  path: ["job", "tag", "apply"],
  summary: "Save a job version with a name",
  usage: "[options] <job>",
  help: "Attaches a name to a version of a job. The region keeps the version until the tag is removed, and other commands accept the name.",
  usesApi: true,
  flags: [
    { name: "description", type: "text", value: "text", help: "Describes the version." },
    { name: "name", type: "text", value: "tag", help: "The name of the tag." },
    { name: "version", type: "int", value: "version", help: "The version to tag. Default: the newest." },
  ],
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
  const newest = await api.read("job.read", Job, { params: { id }, query: { namespace } });
  if (!newest.ok) return fail(context, "Error tagging job version: ", newest.failure);
  const version = flags.int("version") ?? newest.value.version;
  const answer = await api.call("job.tag", {
    params: { id, name },
    query: { namespace },
    body: encodeValue({ Version: version, Description: flags.text("description") ?? "" }),
  });
  if (!answer.ok) return fail(context, "Error tagging job version: ", answer.failure);
  io.out(`Job version ${version} tagged with name ${JSON.stringify(name)}\n`);
  return 0;
}
