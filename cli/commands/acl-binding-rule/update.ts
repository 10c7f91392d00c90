import { BindingRule } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { ruleBody, ruleFlags, showRule } from "./rules.ts";

export const command: Command = {
  path: ["acl", "binding-rule", "update"],
  summary: "Update an existing ACL binding rule",
  usage: "[options] <acl_binding_rule_id>",
  help: "Changes the given settings of a binding rule.",
  usesApi: true,
  flags: [
    { name: "no-merge", type: "bool", help: "Clears the description and the selector unless they are given." },
    ...ruleFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_binding_rule_id>");
  const { api, flags } = context;
  const known = await api.read("acl.binding-rule.read", BindingRule, { params: { id } });
  if (!known.ok) return fail(context, "Error when retrieving ACL binding rule: ", known.failure);
  const body = ruleBody(context, flags.bool("no-merge") ? { id } : known.value);
  const answer = await api.call("acl.binding-rule.update", { params: { id }, body });
  return showRule(context, answer, "Error updating ACL binding rule: ");
}
