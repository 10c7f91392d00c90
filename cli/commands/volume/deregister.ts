import { type Command, confirmPrefix, type Context, fail, failUsage } from "#cli/shell";
import { findCsiVolume } from "./csi.ts";

export const command: Command = {
  path: ["volume", "deregister"],
  summary: "Remove a volume",
  usage: "[options] <volume>",
  help: "Makes the region forget a CSI volume that no allocation uses. Its data stays at the storage provider.",
  usesApi: true,
  flags: [
    {
      name: "force",
      type: "bool",
      help: "Also forgets the claims of ended allocations, without detaching the volume.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <volume>");
  const volume = await confirmPrefix(context, "volume", wanted, await findCsiVolume(context, wanted));
  if (!volume.ok) return fail(context, "Error listing volumes: ", volume.failure);
  const { id, namespace } = volume.value;
  const answer = await api.call("csi.deregister", {
    params: { id },
    query: { namespace, force: flags.bool("force") || undefined },
  });
  if (!answer.ok) return fail(context, "Error deregistering volume: ", answer.failure);
  io.out(`Successfully deregistered volume ${JSON.stringify(id)}!\n`);
  return 0;
}
