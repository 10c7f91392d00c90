import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "token", "delete"],
  summary: "Delete an existing ACL token",
  usage: "[options] <token_accessor_id>",
  help: "Deletes a token. It stops working at once.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <token_accessor_id>");
  const answer = await context.api.call("acl.token.delete", { params: { id } });
  if (!answer.ok) return fail(context, "Error deleting token: ", answer.failure);
  context.io.out(`Token ${id} successfully deleted\n`);
  return 0;
}
