import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "role", "delete"],
  summary: "Delete an existing ACL role",
  usage: "[options] <acl_role_id>",
  help: "Deletes a role. Its tokens lose the policies of the role at once.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_role_id>");
  const answer = await context.api.call("acl.role.delete", { params: { id } });
  if (!answer.ok) return fail(context, "Error deleting ACL role: ", answer.failure);
  context.io.out(`ACL role ${id} successfully deleted\n`);
  return 0;
}
