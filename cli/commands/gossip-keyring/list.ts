import { int, map, struct } from "#core/schema";
import { type Command, fail, failUsage } from "#cli/shell";

const KeyringResponse = struct("KeyringResponse", { keys: map(1, int) });

export const command: Command = {
  path: ["operator", "gossip", "keyring", "list"],
  summary: "Lists the gossip encryption keys",
  usage: "[options]",
  help: "Prints the installed keys in clear text.",
  usesApi: true,
  flags: [],
  async run(context) {
    if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
    context.io.out("Gathering installed encryption keys...\n");
    const found = await context.api.read("agent.keyring.list", KeyringResponse);
    if (!found.ok) return fail(context, "error: ", found.failure);
    context.io.out(`${["Key", ...Object.keys(found.value.keys ?? {})].join("\n")}\n`);
    return 0;
  },
};
