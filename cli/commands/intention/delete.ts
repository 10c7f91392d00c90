import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { PAIR_HELP, PAIR_USAGE, pairOf } from "./pair.ts";

export const command: Command = {
  path: ["intention", "delete"],
  summary: "Delete an intention",
  usage: "[options] <source> <destination>",
  help: `Deletes the intention that has exactly this source and destination.\n\n${PAIR_HELP}`,
  usesApi: true,
  takesLateOptions: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const query = pairOf(context);
  if (!query) return failUsage(context, PAIR_USAGE);
  const answer = await context.api.call("mesh.intention.delete", { query });
  if (!answer.ok) return fail(context, "Error deleting intention: ", answer.failure);
  context.io.out(`Deleted: ${context.args.join(" => ")}\n`);
  return 0;
}
