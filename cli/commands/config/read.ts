import { type Command, type Context, fail, failUsage, jsonAndTemplateFlags, showFormatted } from "#cli/shell";
import { entryNameFlags, entryNameOf, NAME_USAGE } from "./entry-name.ts";

export const command: Command = {
  path: ["config", "read"],
  summary: "Show a configuration entry of the native mesh",
  usage: "[options] <kind> <name>",
  help: "Prints a configuration entry as JSON, which `config write` accepts again.",
  usesApi: true,
  takesLateOptions: true,
  flags: [...entryNameFlags, ...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const params = entryNameOf(context);
  if (!params) return failUsage(context, NAME_USAGE);
  const answer = await context.api.call("mesh.entry.read", { params });
  return answer.ok ? showFormatted(context, answer.value.body) : fail(context, "Error reading entry: ", answer.failure);
}
