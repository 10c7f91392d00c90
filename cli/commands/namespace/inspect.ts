import { type Command, type Context, fail, failUsage, jsonAndTemplateFlags, showFormatted } from "#cli/shell";
import { findNamespace } from "./find.ts";
import { namespaceJson } from "./json.ts";

export const command: Command = {
  path: ["namespace", "inspect"],
  summary: "Inspect a namespace",
  usage: "[options] <namespace>",
  help: "Prints a namespace as JSON.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <namespace>");
  const found = await findNamespace(context, name);
  if (!found.ok) return fail(context, "Error retrieving namespaces: ", found.failure);
  return showFormatted(context, namespaceJson(found.value));
}
