import { product } from "#core/base";
import { keyValues } from "#cli/render";
import { type Command, failUsage, jsonAndTemplateFlags, showFormatted, wantsFormatted } from "#cli/shell";

export const command: Command = {
  path: ["license", "get"],
  summary: "Show the licence",
  usage: "[options]",
  help: "Shows the licence of this program. All features work without a licence key, and nothing expires.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  async run(context) {
    if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
    const facts = { Product: product.displayName, License: product.license, Key: "not needed", Expires: "never" };
    if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(facts));
    context.io.out(`${keyValues(Object.entries(facts))}\n`);
    return 0;
  },
};
