import { QuotaSpec } from "#core/model";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  nameTable,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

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
  const { api, io } = context;
  const answer = await api.call("quotas.list", {});
  if (answer.ok && wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const quotas = answer.ok ? api.rowsOf(answer.value, QuotaSpec) : answer;
  if (!quotas.ok) return fail(context, "Error retrieving quotas: ", quotas.failure);
  io.out(`${quotas.value.length === 0 ? "No quotas found" : nameTable(quotas.value)}\n`);
  return 0;
}
