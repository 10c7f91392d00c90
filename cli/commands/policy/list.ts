import { AdmissionPolicyStub } from "#core/model";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["policy", "list"],
  aliases: [["sentinel", "list"]],
  summary: "List admission policies",
  usage: "[options]",
  help: "Lists all admission policies.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await api.call("admission.policies.list", {});
  if (answer.ok && wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const policies = answer.ok ? api.rowsOf(answer.value, AdmissionPolicyStub) : answer;
  if (!policies.ok) return fail(context, "Error listing policies: ", policies.failure);
  const rows = policies.value.map(({ name, enforcementLevel, namespaces, description }) => [
    name,
    enforcementLevel,
    namespaces?.join(",") || "*",
    description,
  ]);
  io.out(
    rows.length === 0
      ? "No policies found\n"
      : `${columns([["Name", "Level", "Namespaces", "Description"], ...rows])}\n`,
  );
  return 0;
}
