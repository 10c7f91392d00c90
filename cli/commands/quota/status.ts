import { Namespace, QuotaSpec } from "#core/model";
import { encodeJson } from "#core/wire";
import { keyValues, quotaLimitsText } from "#cli/render";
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
import { findQuota } from "./find.ts";

export const command: Command = {
  path: ["quota", "status"],
  summary: "Display a quota's status and current usage",
  usage: "[options] <quota>",
  help: "Shows the limits of a quota, its usage in this region, and its namespaces.",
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
  const namespaces = await context.api.list("namespaces.list", Namespace, {});
  const members = namespaces.ok ? namespaces.value.filter(({ quota }) => quota === spec.name) : [];
  const facts = keyValues([
    ["Name", spec.name],
    ["Description", spec.description],
    ["Limits", spec.limits?.length ?? 0],
  ]);
  context.io.out(`${facts}\n\n${quotaLimitsText(spec, usage)}\n`);
  if (members.length > 0) context.io.out(`\nNamespaces\n${nameTable(members)}\n`);
  return 0;
}
