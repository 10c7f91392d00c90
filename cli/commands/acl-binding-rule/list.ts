import { BindingRuleStub } from "#core/model";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["acl", "binding-rule", "list"],
  summary: "List ACL binding rules",
  usage: "[options]",
  help: "Lists the binding rules of all auth methods.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.binding-rules.list");
  return showAnswer(context, answer, "Error listing ACL binding rules: ", {
    decode: (response) => context.api.rowsOf(response, BindingRuleStub),
    text: table,
  });
}

function table(rows: readonly BindingRuleStub[]): string {
  if (rows.length === 0) return "No ACL binding rules found";
  return columns([
    ["ID", "Description", "Auth Method"],
    ...rows.map((row) => [row.id, row.description, row.authMethod]),
  ]);
}
