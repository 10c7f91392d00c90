import { randomBytes } from "node:crypto";
import { type Command, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "gossip", "keyring", "generate"],
  aliases: [["keygen"]],
  summary: "Generates a gossip encryption key",
  usage: "",
  help: "Prints a random key of 32 bytes, for server.encrypt or for `install`.",
  usesApi: false,
  flags: [],
  async run(context) {
    if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
    context.io.out(`${randomBytes(32).toString("base64")}\n`);
    return 0;
  },
};
