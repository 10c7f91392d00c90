import { shellWord } from "#core/base";
import { CSISnapshots } from "#core/model";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  listFlags,
  pageQuery,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findPluginId, secretFlag, secretHeaders, snapshotTable, verboseFlag } from "./csi.ts";

export const command: Command = {
  path: ["volume", "snapshot", "list"],
  summary: "List the snapshots of CSI volumes",
  usage: "[options]",
  help: "Lists the snapshots that the storage provider of a plugin has.",
  usesApi: true,
  flags: [
    { name: "plugin", type: "text", value: "id", help: "The plugin to ask. It may be left out if there is only one." },
    ...listFlags.filter(({ name }) => name.includes("page")),
    ...jsonAndTemplateFlags,
    secretFlag,
    verboseFlag,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const headers = secretHeaders(context);
  if (!headers.ok) return fail(context, "", headers.failure);
  const plugin = await findPluginId(context, flags.text("plugin") ?? "");
  if (!plugin.ok) return fail(context, "", plugin.failure);
  const answer = await api.call("csi.snapshots.list", {
    query: { ...pageQuery(context), plugin_id: plugin.value },
    headers: headers.value,
  });
  if (answer.ok && wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const page = answer.ok ? api.objectOf(answer.value, CSISnapshots) : answer;
  if (!page.ok) return fail(context, "Error listing snapshots: ", page.failure);
  const { snapshots, nextToken } = page.value;
  io.out(`${snapshots?.length ? snapshotTable(snapshots) : "No snapshots found"}\n`);
  if (nextToken !== "")
    io.out(`\nResults have been paginated. To get the next page, add -page-token ${shellWord(nextToken)}\n`);
  return 0;
}
