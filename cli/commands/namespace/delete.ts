import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["namespace", "delete"],
  summary: "Delete a namespace",
  usage: "[options] <namespace>",
  help: "Deletes a namespace that has no active jobs, no volumes and no variables.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <namespace>");
  const answer = await context.api.call("namespace.delete", { params: { name } });
  if (!answer.ok) return fail(context, "Error deleting namespace: ", answer.failure);
  context.io.out(`Successfully deleted namespace ${JSON.stringify(name)}!\n`);
  return 0;
}
