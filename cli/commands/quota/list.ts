import { QuotaSpec } from "#core/model";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, nameTable, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["quota", "list"],
  summary: "List quota specifications",
  usage: "[options]",
  help: "Lists the quotas that you may see.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api } = context;
  return showAnswer(context, await api.call("quotas.list", {}), "Error retrieving quotas: ", {
    decode: (answer) => api.rowsOf(answer, QuotaSpec),
    text: (quotas) => (quotas.length === 0 ? "No quotas found" : nameTable(quotas)),
  });
}
