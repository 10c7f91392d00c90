import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { roleFlags, showRole } from "./roles.ts";

export const command: Command = {
  path: ["acl", "role", "create"],
  summary: "Create a new ACL role",
  usage: "[options]",
  help: "Creates a role, which is a named set of policies that tokens can share.",
  usesApi: true,
  flags: roleFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags } = context;
  const policies = flags.list("policy").map((name) => ({ Name: name }));
  if (!flags.text("name")) return refuse(context, "ACL role name must be specified using the -name flag");
  if (policies.length === 0)
    return refuse(context, "At least one policy name must be specified using the -policy flag");
  const body = JSON.stringify({ Name: flags.text("name"), Description: flags.text("description"), Policies: policies });
  return showRole(context, await api.call("acl.role.create", { body }), "Error creating ACL role: ");
}

function refuse(context: Context, message: string): number {
  return fail(context, "", { code: "invalid", message });
}
