import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { grantFlags, hintAtMissingPolicies, roleLinks, showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "token", "create"],
  summary: "Create a new ACL token",
  usage: "[options]",
  help: "Creates a token and prints its secret. A client token needs at least one policy or role.",
  usesApi: true,
  flags: [
    ...grantFlags,
    { name: "global", type: "bool", help: "Marks the token as valid in all regions." },
    { name: "ttl", type: "text", value: "duration", help: "Makes the token expire after this time, such as 8h." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags } = context;
  const body = JSON.stringify({
    Name: flags.text("name"),
    Type: flags.text("type") ?? "client",
    Global: flags.bool("global"),
    Policies: flags.list("policy"),
    Roles: roleLinks(flags),
    ExpirationTTL: flags.text("ttl"),
  });
  const answer = await api.call("acl.token.create", { body });
  if (answer.ok) await hintAtMissingPolicies(context);
  return showToken(context, answer, "Error creating token: ");
}
