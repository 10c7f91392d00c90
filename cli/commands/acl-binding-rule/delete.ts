import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "binding-rule", "delete"],
  summary: "Delete an existing ACL binding rule",
  usage: "[options] <acl_binding_rule_id>",
  help: "Deletes a binding rule. Existing tokens keep what it has granted.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_binding_rule_id>");
  const answer = await context.api.call("acl.binding-rule.delete", { params: { id } });
  if (!answer.ok) return fail(context, "Error deleting ACL binding rule: ", answer.failure);
  context.io.out(`ACL binding rule ${id} successfully deleted\n`);
  return 0;
}
