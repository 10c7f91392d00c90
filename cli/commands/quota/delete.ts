import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["quota", "delete"],
  summary: "Delete a quota specification",
  usage: "[options] <quota>",
  help: "Deletes a quota that no namespace uses.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <quota>");
  const answer = await context.api.call("quota.delete", { params: { name } });
  if (!answer.ok) return fail(context, "Error deleting quota: ", answer.failure);
  context.io.out(`Successfully deleted quota ${JSON.stringify(name)}!\n`);
  return 0;
}
