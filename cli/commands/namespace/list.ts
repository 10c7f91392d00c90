import { Namespace } from "#core/model";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  nameTable,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { namespaceJson } from "./json.ts";

export const command: Command = {
  path: ["namespace", "list"],
  summary: "List namespaces",
  usage: "[options]",
  help: "Lists the namespaces that you may see.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const listed = await context.api.list("namespaces.list", Namespace, {});
  if (!listed.ok) return fail(context, "Error retrieving namespaces: ", listed.failure);
  if (wantsFormatted(context)) {
    const newestFirst = listed.value.toSorted((one, other) => other.createIndex - one.createIndex);
    return showFormatted(context, `[${newestFirst.map(namespaceJson).join(",")}]`);
  }
  context.io.out(`${listed.value.length === 0 ? "No namespaces found" : nameTable(listed.value)}\n`);
  return 0;
}
