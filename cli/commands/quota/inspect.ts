import { QuotaSpec, QuotaUsage } from "#core/model";
import { encodeJson } from "#core/wire";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findQuota } from "./find.ts";

export const command: Command = {
  path: ["quota", "inspect"],
  summary: "Inspect a quota specification",
  usage: "[options] <quota>",
  help: "Prints a quota and its usage as JSON. With -json or -t, it prints only the quota.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <quota>");
  const found = await findQuota(context, name);
  if (!found.ok) return fail(context, "Error retrieving quota: ", found.failure);
  const { spec, usage } = found.value;
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(QuotaSpec, spec));
  const [local] = Object.values(usage.used ?? {});
  const usages = local ? `${JSON.stringify(local.region)}:${encodeJson(QuotaUsage, usage)}` : "";
  return showFormatted(context, `{"Spec":${encodeJson(QuotaSpec, spec)},"UsageLookupErrors":{},"Usages":{${usages}}}`);
}
