import { type Command, fail, failUsage } from "#cli/shell";

export function changeCommand(
  change: "install" | "use" | "remove",
  { summary, help, progress }: Pick<Command, "summary" | "help"> & { readonly progress: string },
): Command {
  return {
    path: ["operator", "gossip", "keyring", change],
    summary,
    usage: "[options] <key>",
    help,
    usesApi: true,
    flags: [],
    async run(context) {
      if (context.args.length !== 1) return failUsage(context, "This command takes one argument: <key>");
      context.io.out(`${progress} gossip encryption key...\n`);
      const changed = await context.api.call(`agent.keyring.${change}`, {
        body: JSON.stringify({ Key: context.args[0] }),
      });
      return changed.ok ? 0 : fail(context, "error: ", changed.failure);
    },
  };
}
