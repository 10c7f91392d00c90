import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "token", "self"],
  summary: "Lookup self ACL token",
  usage: "[options]",
  help: "Shows the token that this command uses.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  return showToken(context, await context.api.call("acl.token.self"), "Error fetching self token: ");
}
