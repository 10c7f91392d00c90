import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { checkIndexFlag, entryNameFlags, entryNameOf, NAME_USAGE } from "./entry-name.ts";

export const command: Command = {
  path: ["config", "delete"],
  summary: "Delete a configuration entry of the native mesh",
  usage: "[options] <kind> <name>",
  help: "Deletes a configuration entry, unless other entries depend on it.",
  usesApi: true,
  takesLateOptions: true,
  flags: [...entryNameFlags, checkIndexFlag],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, flags, io } = context;
  const params = entryNameOf(context);
  if (!params) return failUsage(context, NAME_USAGE);
  const answer = await api.call("mesh.entry.delete", { params, query: { cas: flags.text("check-index") } });
  if (!answer.ok) return fail(context, "Error deleting entry: ", answer.failure);
  io.out(`Config entry deleted: ${params.kind}/${params.name}\n`);
  return 0;
}
