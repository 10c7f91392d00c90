import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { sendFlags, sendVolume } from "./send.ts";

export const command: Command = {
  path: ["volume", "register"],
  summary: "Create or update a volume",
  usage: "[options] <input>",
  help: "Registers an existing path on a node as a host volume, with node_id and host_path,\nor the storage of a provider as a CSI volume, with external_id. The input is a file, or - for the standard input.",
  usesApi: true,
  flags: sendFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <input>");
  const sent = await sendVolume(context, path, "register");
  if (!sent.ok) return fail(context, "", sent.failure);
  const { type, volume } = sent.value;
  io.out(
    type === "csi"
      ? `Volume ${JSON.stringify(volume.id)} registered\n`
      : `Registered host volume ${volume.name} with ID ${volume.id}\n`,
  );
  return 0;
}
