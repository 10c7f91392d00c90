import { type Command, type Context, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { showRule } from "./rules.ts";

export const command: Command = {
  path: ["acl", "binding-rule", "info"],
  summary: "Fetch information on an existing ACL binding rule",
  usage: "[options] <acl_binding_rule_id>",
  help: "Shows a binding rule with its selector.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_binding_rule_id>");
  const answer = await context.api.call("acl.binding-rule.read", { params: { id } });
  return showRule(context, answer, "Error reading ACL binding rule: ");
}
