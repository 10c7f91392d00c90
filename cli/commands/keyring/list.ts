import { RootKeyMeta } from "#core/model";
import { encodeJsonList } from "#core/wire";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { printKeys, verboseFlag } from "./table.ts";

export const command: Command = {
  path: ["operator", "root", "keyring", "list"],
  summary: "Lists the root encryption keys",
  usage: "[options]",
  help: "Lists the keys that encrypt variables and sign identities, the oldest first.",
  usesApi: true,
  flags: [verboseFlag, ...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const keys = await context.api.list("keyring.list", RootKeyMeta);
  if (!keys.ok) return fail(context, "error: ", keys.failure);
  if (wantsFormatted(context)) return showFormatted(context, encodeJsonList(RootKeyMeta, keys.value));
  printKeys(context, keys.value);
  return 0;
}
