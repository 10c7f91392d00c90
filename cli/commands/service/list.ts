import { NamespaceServices } from "#core/model";
import { columns } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { consulHint } from "./consul-hint.ts";
import { tagsText } from "./tags.ts";

export const command: Command = {
  path: ["service", "list"],
  summary: "Display all registered Nomad services",
  usage: "[options]",
  help: 'Lists the services that jobs offer with provider = "nomad", with the tags of their instances.',
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

const PREFIX = "Error listing service registrations: ";

async function run(context: Context): Promise<number> {
  const { args, io, api, namespace: wanted } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  if (wantsFormatted(context)) {
    const answer = await api.call("services.list");
    return answer.ok ? showFormatted(context, answer.value.body) : fail(context, PREFIX, answer.failure);
  }
  const listed = await api.list("services.list", NamespaceServices);
  if (!listed.ok) return fail(context, PREFIX, listed.failure);
  const isWide = wanted === "*";
  const rows = listed.value.flatMap(({ namespace, services }) =>
    (services ?? []).map(({ serviceName, tags }) => [serviceName, ...(isWide ? [namespace] : []), tagsText(tags)]),
  );
  const head = ["Service Name", ...(isWide ? ["Namespace"] : []), "Tags"];
  io.out(rows.length === 0 ? "No service registrations found\n" : `${columns([head, ...rows])}\n`);
  consulHint(context);
  return 0;
}
