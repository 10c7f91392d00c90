import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "region", "authority", "set"],
  summary: "Hand the authority over to another region",
  usage: "[options] <region>",
  help: "Makes a region the one that may change the shared rules. It first receives all changes from the old authority.",
  usesApi: true,
  flags: [
    {
      name: "force",
      type: "bool",
      help: "Proceeds even if the old authority is lost. Rules that the new authority does not have are deleted everywhere.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args, flags, io } = context;
  if (args.length !== 1) return failUsage(context, "This command takes one argument: <region>");
  const answer = await api.call("authority.write", { query: { to: args[0], force: flags.bool("force") } });
  if (!answer.ok) return fail(context, "Error moving the authority: ", answer.failure);
  io.out(`Region "${args[0]}" is the authority for the shared rules\n`);
  return 0;
}
