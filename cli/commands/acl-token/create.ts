import { ok } from "#core/base";
import { type Command, type Context, fail, failUsage, jsonAndTemplateFlags, readInput } from "#cli/shell";
import { grantFlags, hintAtMissingPolicies, roleLinks, showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "token", "create"],
  summary: "Create a new ACL token",
  usage: "[options] [<path>]",
  help: "Creates a token and prints its secret. A client token needs at least one policy or role.\nTo bring in an existing token, set -accessor and name a file that contains its secret, or - for the standard input.",
  usesApi: true,
  flags: [
    ...grantFlags,
    { name: "accessor", type: "text", value: "id", help: "The accessor of the token whose secret is in <path>." },
    { name: "global", type: "bool", help: "Marks the token as valid in all regions." },
    { name: "ttl", type: "text", value: "duration", help: "Makes the token expire after this time, such as 8h." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, flags } = context;
  const [path, ...others] = context.args;
  if (others.length > 0) return failUsage(context, "This command takes up to one argument: <path>");
  if (path !== undefined && !flags.has("accessor"))
    return failUsage(context, "A SecretID file path was provided but -accessor was not set");
  const secret = path === undefined ? ok("") : await readInput(context, path);
  if (!secret.ok) return fail(context, "Error reading the secret: ", secret.failure);
  if (flags.has("accessor") && secret.value.trim() === "")
    return failUsage(context, "-accessor needs a file that contains the secret");
  const body = JSON.stringify({
    AccessorID: flags.text("accessor"),
    SecretID: secret.value.trim() || undefined,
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
