import { AclRole } from "#core/model";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";
import { policyNames } from "./roles.ts";

export const command: Command = {
  path: ["acl", "role", "list"],
  summary: "List ACL roles",
  usage: "[options]",
  help: "Lists the roles of your token. A management token sees all roles.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.roles.list");
  return showAnswer(context, answer, "Error listing ACL roles: ", {
    decode: (response) => context.api.rowsOf(response, AclRole),
    text: table,
  });
}

function table(roles: readonly AclRole[]): string {
  const rows = roles.map((role) => [role.id, role.name, role.description, policyNames(role).join(",")]);
  return rows.length === 0 ? "No ACL roles found" : columns([["ID", "Name", "Description", "Policies"], ...rows]);
}
