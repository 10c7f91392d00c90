import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["policy", "delete"],
  aliases: [["sentinel", "delete"]],
  summary: "Delete an admission policy",
  usage: "[options] <name>",
  help: "Deletes an admission policy.",
  usesApi: true,
  takesLateOptions: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const name = args[0];
  if (name === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <name>");
  const answer = await api.call("admission.policy.delete", { params: { name } });
  if (!answer.ok) return fail(context, "Error deleting policy: ", answer.failure);
  io.out(`Successfully deleted policy ${JSON.stringify(name)}!\n`);
  return 0;
}
