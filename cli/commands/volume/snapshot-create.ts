import { CSISnapshot, CSISnapshots } from "#core/model";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { pairsOf, secretFlag, snapshotTable, verboseFlag } from "./csi.ts";

export const command: Command = {
  path: ["volume", "snapshot", "create"],
  summary: "Create a snapshot of a CSI volume",
  usage: "[options] <volume> [<name>]",
  help: "Lets the storage provider take a snapshot. Use its id as snapshot_id in a volume file to restore it.",
  usesApi: true,
  flags: [
    {
      name: "parameter",
      type: "list",
      value: "key=value",
      help: "Passes a parameter to the plugin. It may be repeated.",
    },
    secretFlag,
    verboseFlag,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const [sourceVolumeId, name = ""] = args;
  if (sourceVolumeId === undefined || args.length > 2)
    return failUsage(context, "This command takes one or two arguments: <volume> [<name>]");
  const [secrets, parameters] = [pairsOf(context, "secret"), pairsOf(context, "parameter")];
  if (!secrets.ok) return fail(context, "", secrets.failure);
  if (!parameters.ok) return fail(context, "", parameters.failure);
  const snapshots = [
    empty(CSISnapshot, { sourceVolumeId, name, secrets: secrets.value, parameters: parameters.value }),
  ];
  const answer = await api.read("csi.snapshots.create", CSISnapshots, {
    body: encodeJson(CSISnapshots, empty(CSISnapshots, { snapshots })),
  });
  if (!answer.ok) return fail(context, "Error snapshotting volume: ", answer.failure);
  io.out(`${snapshotTable(answer.value.snapshots ?? [])}\n`);
  return 0;
}
