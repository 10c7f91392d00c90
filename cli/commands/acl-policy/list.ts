import { AclPolicyStub } from "#core/model";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["acl", "policy", "list"],
  summary: "List ACL policies",
  usage: "[options]",
  help: "Lists the policies of your token. A management token sees all policies.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.policies.list");
  return showAnswer(context, answer, "Error listing ACL policies: ", {
    decode: (response) => context.api.rowsOf(response, AclPolicyStub),
    text: table,
  });
}

function table(policies: readonly AclPolicyStub[]): string {
  const rows = policies.map(({ name, description }) => [name, description]);
  return rows.length === 0 ? "No policies found" : columns([["Name", "Description"], ...rows]);
}
