import { Namespace, QuotaSpec, QuotaUsage } from "#core/model";
import { keyValues, quotaLimitsText } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findNamespace } from "./find.ts";
import { namespaceJson } from "./json.ts";

export const command: Command = {
  path: ["namespace", "status"],
  summary: "Display a namespace's status",
  usage: "[options] <namespace>",
  help: "Shows what the jobs of a namespace may use, and the usage of its quota.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <namespace>");
  const found = await findNamespace(context, name);
  if (!found.ok) return fail(context, "Error retrieving namespaces: ", found.failure);
  const namespace = found.value;
  if (wantsFormatted(context)) return showFormatted(context, namespaceJson(namespace));
  const meta = Object.entries(namespace.meta ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  const parts = [
    factsText(namespace),
    ...(meta.length === 0 ? [] : [`Metadata\n${keyValues(meta)}`]),
    ...choiceText("Node Pool", namespace.nodePoolConfiguration),
    ...choiceText("Vault", namespace.vaultConfiguration),
    ...choiceText("Consul", namespace.consulConfiguration),
  ];
  context.io.out(`${parts.join("\n\n")}\n`);
  return namespace.quota === "" ? 0 : showQuota(context, namespace.quota);
}

function factsText({ name, description, quota, capabilities }: Namespace): string {
  return keyValues([
    ["Name", name],
    ["Description", description],
    ["Quota", quota],
    ["Enabled Drivers", capabilities?.enabledTaskDrivers?.join(",") || "*"],
    ["Disabled Drivers", capabilities?.disabledTaskDrivers?.join(",") ?? ""],
    ["Enabled Network Modes", capabilities?.enabledNetworkModes?.join(",") || "*"],
    ["Disabled Network Modes", capabilities?.disabledNetworkModes?.join(",") ?? ""],
  ]);
}

function choiceText(subject: string, choice: Namespace["nodePoolConfiguration"]): string[] {
  if (!choice) return [];
  const facts = keyValues([
    ["Default", choice.default || "default"],
    ["Allowed", choice.allowed?.join(", ") ?? "*"],
    ["Denied", choice.denied?.join(", ") ?? ""],
  ]);
  return [`${subject} Configuration\n${facts}`];
}

async function showQuota(context: Context, name: string): Promise<number> {
  const spec = await context.api.read("quota.read", QuotaSpec, { params: { name } });
  if (!spec.ok) return fail(context, "Error retrieving quota: ", spec.failure);
  const usage = await context.api.read("quota.usage", QuotaUsage, { params: { name } });
  if (!usage.ok) return fail(context, "Error retrieving quota usage: ", usage.failure);
  context.io.out(`\n${quotaLimitsText(spec.value, usage.value)}\n`);
  return 0;
}
