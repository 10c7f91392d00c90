import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "token", "info"],
  summary: "Fetch information on an existing ACL token",
  usage: "[options] <token_accessor_id>",
  help: "Shows a token with its secret.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <token_accessor_id>");
  return showToken(context, await context.api.call("acl.token.read", { params: { id } }), "Error fetching token: ");
}
