import { RootKeyMeta } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { printKeys, verboseFlag } from "./table.ts";

export const command: Command = {
  path: ["operator", "root", "keyring", "list"],
  summary: "Lists the root encryption keys",
  usage: "[options]",
  help: "Lists the keys that encrypt variables and sign identities, the oldest first.",
  usesApi: true,
  flags: [verboseFlag],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const keys = await context.api.list("keyring.list", RootKeyMeta);
  if (!keys.ok) return fail(context, "error: ", keys.failure);
  printKeys(context, keys.value);
  return 0;
}
