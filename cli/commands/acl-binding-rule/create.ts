import { type Command, type Context, failUsage } from "#cli/shell";
import { ruleBody, ruleFlags, showRule } from "./rules.ts";

export const command: Command = {
  path: ["acl", "binding-rule", "create"],
  summary: "Create a new ACL binding rule",
  usage: "[options]",
  help: "Grants a role, a policy or a management token to users who sign in with an auth method.",
  usesApi: true,
  flags: [{ name: "auth-method", type: "text", value: "name", help: "The auth method of the rule." }, ...ruleFlags],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags } = context;
  if (!flags.text("auth-method") || !flags.text("bind-type"))
    return failUsage(context, "-auth-method and -bind-type are required");
  const answer = await api.call("acl.binding-rule.create", { body: ruleBody(context, {}) });
  return showRule(context, answer, "Error creating ACL binding rule: ");
}
