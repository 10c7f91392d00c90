import { type Command, type Context, failUsage } from "#cli/shell";
import { checkIndexFlag, deleteVariable, failWrite } from "./write.ts";

export const command: Command = {
  path: ["var", "purge"],
  summary: "Purge a variable",
  usage: "[options] <path>",
  help: "Deletes a variable permanently. A locked variable cannot be deleted.",
  usesApi: true,
  flags: [checkIndexFlag, { name: "force", type: "bool", help: "Ignores -check-index." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [path] = args;
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <path>");
  const deleted = await deleteVariable(context, path, flags.bool("force") ? undefined : flags.int("check-index"));
  if (!deleted.ok) return failWrite(context, "Error purging variable: ", deleted.failure);
  io.out(`Successfully purged variable ${JSON.stringify(path)}!\n`);
  return 0;
}
