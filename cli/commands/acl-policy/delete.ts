import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["acl", "policy", "delete"],
  summary: "Delete an existing ACL policy",
  usage: "[options] <name>",
  help: "Deletes a policy. Tokens and roles keep its name, and get a later policy with the same name.",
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
