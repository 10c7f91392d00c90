import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["mesh", "ca", "rotate"],
  summary: "Replace the root certificate of the native mesh",
  usage: "[options]",
  help: "Creates a new root. All proxies get certificates from it within seconds, and no request fails.",
  usesApi: true,
  flags: [
    {
      name: "revoke",
      type: "bool",
      help: "Stops trusting the earlier roots at once, for example after a leak. New connections fail until both proxies have new certificates.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await api.call("mesh.roots.rotate", { query: { revoke: flags.bool("revoke") } });
  if (!answer.ok) return fail(context, "Error rotating the root: ", answer.failure);
  io.out("The mesh has a new root certificate\n");
  return 0;
}
