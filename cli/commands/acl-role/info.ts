import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { showRole } from "./roles.ts";

export const command: Command = {
  path: ["acl", "role", "info"],
  summary: "Fetch information on an existing ACL role",
  usage: "[options] <acl_role_id>",
  help: "Shows a role with the names of its policies.",
  usesApi: true,
  flags: [
    { name: "by-name", type: "bool", help: "Takes the name of the role instead of its id." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [role, ...others] = context.args;
  if (role === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_role_id>");
  const answer = context.flags.bool("by-name")
    ? await context.api.call("acl.role.named", { params: { name: role } })
    : await context.api.call("acl.role.read", { params: { id: role } });
  return showRole(context, answer, "Error reading ACL role: ");
}
