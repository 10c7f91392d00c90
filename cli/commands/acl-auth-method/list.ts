import { AuthMethodStub } from "#core/model";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["acl", "auth-method", "list"],
  summary: "List ACL auth methods",
  usage: "[options]",
  help: "Lists the auth methods. This needs no token.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("acl.auth-methods.list");
  return showAnswer(context, answer, "Error listing ACL auth methods: ", {
    decode: (response) => context.api.rowsOf(response, AuthMethodStub),
    text: table,
  });
}

function table(rows: readonly AuthMethodStub[]): string {
  if (rows.length === 0) return "No ACL auth methods found";
  return columns([["Name", "Type", "Default"], ...rows.map((row) => [row.name, row.type, row.default])]);
}
