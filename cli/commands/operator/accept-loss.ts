import { acceptLoss } from "#cli/agent";
import { createLogger, systemClock } from "#cli/platform";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { logPlace } from "./log-place.ts";

export const command: Command = {
  path: ["operator", "raft", "accept-loss"],
  summary: "Continue without entries that a damaged log has lost",
  usage: "-after <index> <data directory>",
  help: `Starts the only server of a region again after its log was damaged. The server refuses to start in this case, and names the entries
that it had confirmed and can no longer read.

If you have a backup of the damaged file, restore it instead. This command copies the damaged log to a folder beside it and lets
the server continue after the last readable entry. All later changes are lost. Stop the agent before you run this command.`,
  usesApi: false,
  flags: [
    {
      name: "after",
      type: "int",
      value: "index",
      help: "The last readable entry, as the error message of the server says.",
    },
  ],
  run: async (context) => run(context),
};

function run(context: Context): number {
  const { args, flags, io } = context;
  const after = flags.int("after");
  if (args[0] === undefined || args.length > 1) return failUsage(context, "This command takes one argument");
  if (after === undefined)
    return failUsage(context, "-after is required; the error message of the agent names the index");
  const place = logPlace(args[0]);
  if (!place.ok) return fail(context, "", place.failure);
  const logger = createLogger({ level: "warn", json: false, descriptor: 2, nowMs: () => systemClock.nowMs() });
  const accepted = acceptLoss(place.value.folder, after, logger);
  if (!accepted.ok) return fail(context, "", accepted.failure);
  io.out(
    `The log now ends at entry ${after}. The damaged log was copied to ${accepted.value}\nStart the agent to continue.\n`,
  );
  return 0;
}
