import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { secretFlag, secretHeaders } from "./csi.ts";

export const command: Command = {
  path: ["volume", "snapshot", "delete"],
  summary: "Delete a snapshot of a CSI volume",
  usage: "[options] <plugin> <snapshot>",
  help: "Lets the storage provider delete a snapshot. `volume snapshot list` shows the ids.",
  usesApi: true,
  flags: [secretFlag],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const [plugin, snapshot] = args;
  if (!snapshot || args.length > 2) return failUsage(context, "This command takes two arguments: <plugin> <snapshot>");
  const headers = secretHeaders(context);
  const answer = headers.ok
    ? await api.call("csi.snapshots.delete", {
        query: { plugin_id: plugin, snapshot_id: snapshot },
        headers: headers.value,
      })
    : headers;
  if (!answer.ok) return fail(context, "Error deleting snapshot: ", answer.failure);
  io.out(`Successfully deleted snapshot ${JSON.stringify(snapshot)}!\n`);
  return 0;
}
