import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { showMethod } from "./show.ts";

export const command: Command = {
  path: ["acl", "auth-method", "info"],
  summary: "Fetch information on an existing ACL auth method",
  usage: "[options] <acl_method_name>",
  help: "Shows an auth method without its secrets.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_method_name>");
  const answer = await context.api.call("acl.auth-method.read", { params: { name } });
  return showMethod(context, answer, "Error reading ACL auth method: ");
}
