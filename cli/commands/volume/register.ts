import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { sendFlags, sendVolume } from "./send.ts";

export const command: Command = {
  path: ["volume", "register"],
  summary: "Use an existing path of a node as a volume",
  usage: "[options] <input>",
  help: "Registers an existing path on a node as a host volume. The input must set node_id and host_path.\nIt is a file, or - for the standard input.",
  usesApi: true,
  flags: sendFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <input>");
  const volume = await sendVolume(context, path, "volume.register");
  if (!volume.ok) return fail(context, "", volume.failure);
  io.out(`Registered host volume ${volume.value.name} with ID ${volume.value.id}\n`);
  return 0;
}
