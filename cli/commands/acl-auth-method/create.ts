import { err } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { methodBody, methodFlags } from "./options.ts";
import { showMethod } from "./show.ts";

export const command: Command = {
  path: ["acl", "auth-method", "create"],
  summary: "Create a new ACL auth method",
  usage: "[options]",
  help: "Lets the users of an identity provider sign in. docs/sign-in.md explains the configuration.",
  usesApi: true,
  flags: [{ name: "name", type: "text", value: "name", help: "The name of the method." }, ...methodFlags],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags } = context;
  const problem = missingOption(context);
  const body = problem
    ? err("invalid", problem)
    : await methodBody(context, flags.text("name") ?? "", flags.bool("default"));
  if (!body.ok) return fail(context, "", body.failure);
  const answer = await api.call("acl.auth-method.create", { body: body.value });
  return showMethod(context, answer, "Error creating ACL auth method: ");
}

function missingOption({ flags }: Context): string | undefined {
  if (!flags.text("name")) return "ACL auth method name must be specified using the -name flag";
  if (!/^(?:local|global)$/.test(flags.text("token-locality") ?? ""))
    return "Token locality must be set to either 'local' or 'global'";
  if (!flags.text("max-token-ttl")) return "The lifetime of tokens must be specified using the -max-token-ttl flag";
  if (!/^(?:OIDC|JWT)$/i.test(flags.text("type") ?? "")) return "ACL auth method type must be set to 'OIDC' or 'JWT'";
  return flags.text("config") ? undefined : "The configuration must be specified using the -config flag";
}
