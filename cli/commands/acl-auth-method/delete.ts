import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "auth-method", "delete"],
  summary: "Delete an existing ACL auth method",
  usage: "[options] <acl_method_name>",
  help: "Deletes an auth method and its binding rules. Tokens that it has issued stay valid.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_method_name>");
  const answer = await context.api.call("acl.auth-method.delete", { params: { name } });
  if (!answer.ok) return fail(context, "Error deleting ACL auth method: ", answer.failure);
  context.io.out(`ACL auth method ${name} successfully deleted\n`);
  return 0;
}
