import { int, map, struct } from "#core/schema";
import { type Command, failUsage, jsonAndTemplateFlags, showAnswer, wantsFormatted } from "#cli/shell";

const KeyringResponse = struct("KeyringResponse", { keys: map(1, int) });

export const command: Command = {
  path: ["operator", "gossip", "keyring", "list"],
  summary: "Lists the gossip encryption keys",
  usage: "[options]",
  help: "Prints the installed keys in clear text.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  async run(context) {
    if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
    if (!wantsFormatted(context)) context.io.out("Gathering installed encryption keys...\n");
    return showAnswer(context, await context.api.call("agent.keyring.list"), "error: ", {
      decode: (answer) => context.api.objectOf(answer, KeyringResponse),
      text: ({ keys }) => ["Key", ...Object.keys(keys ?? {})].join("\n"),
    });
  },
};
