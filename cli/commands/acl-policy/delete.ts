import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "policy", "delete"],
  summary: "Delete an existing ACL policy",
  usage: "[options] <name>",
  help: "Deletes a policy. Tokens and roles still refer to its name, so a new policy with that name would apply to them.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <name>");
  const answer = await context.api.call("acl.policy.delete", { params: { name } });
  if (!answer.ok) return fail(context, "Error deleting ACL policy: ", answer.failure);
  context.io.out(`Successfully deleted ${name} policy!\n`);
  return 0;
}
