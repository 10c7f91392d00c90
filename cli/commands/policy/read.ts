import { AdmissionPolicy } from "#core/model";
import { encodeJson } from "#core/wire";
import { keyValues } from "#cli/render";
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
  path: ["policy", "read"],
  aliases: [["sentinel", "read"]],
  summary: "Show an admission policy",
  usage: "[options] <name>",
  help: "Shows an admission policy and its rules.",
  usesApi: true,
  takesLateOptions: true,
  flags: [...jsonAndTemplateFlags, { name: "raw", type: "bool", help: "Prints only the rules." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const name = args[0];
  if (name === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <name>");
  const answer = await api.read("admission.policy.read", AdmissionPolicy, { params: { name } });
  if (!answer.ok) return fail(context, "Error reading policy: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(AdmissionPolicy, answer.value));
  const { enforcementLevel, namespaces, description, policy } = answer.value;
  const heading = keyValues([
    ["Name", name],
    ["Level", enforcementLevel],
    ["Namespaces", namespaces?.join(",") || "*"],
    ["Description", description],
  ]);
  io.out(flags.bool("raw") ? policy : `${heading}\n\n${policy.trimEnd()}\n`);
  return 0;
}
