import { ServiceRegistration } from "#core/model";
import { columns, idShower, keyValues } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  listFlags,
  nextPageHint,
  pageQuery,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { consulHint } from "./consul-hint.ts";
import { tagsText } from "./tags.ts";

export const command: Command = {
  path: ["service", "info"],
  summary: "Display an individual Nomad service registration",
  usage: "[options] <service_name>",
  help: "Shows the addresses of a service's instances.",
  usesApi: true,
  flags: [...listFlags, { name: "verbose", type: "bool", help: "Shows everything, with the ids in full." }],
  run,
};

const PREFIX = "Error listing service registrations: ";

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const name = args[0];
  if (name === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <service_name>");
  const request = { params: { name }, query: pageQuery(context) };
  const answer = await api.call("service.read", request);
  if (!answer.ok) return fail(context, PREFIX, answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const instances = api.rowsOf(answer.value, ServiceRegistration);
  if (!instances.ok) return fail(context, PREFIX, instances.failure);
  if (instances.value.length === 0) io.out("No service registrations found\n");
  else io.out(flags.bool("verbose") ? instances.value.map(full).join("") : table(instances.value));
  if (instances.value.length === 0) consulHint(context);
  nextPageHint(context, answer.value, "service info", name);
  return 0;
}

function table(instances: readonly ServiceRegistration[]): string {
  const show = idShower(false);
  // The "Checks" column is an addition to Nomad's output, so it appears only if some instance is not ready.
  const hasFailing = instances.some(({ notReady }) => notReady);
  const rows = instances.map((row) => [
    row.jobId,
    addressOf(row),
    tagsText(row.tags),
    show(row.nodeId),
    show(row.allocId),
    ...(hasFailing ? [row.notReady ? "failing" : "passing"] : []),
  ]);
  const head = ["Job ID", "Address", "Tags", "Node ID", "Alloc ID", ...(hasFailing ? ["Checks"] : [])];
  return `${columns([head, ...rows])}\n`;
}

function full(row: ServiceRegistration): string {
  const facts = keyValues([
    ["ID", row.id],
    ["Service Name", row.serviceName],
    ["Namespace", row.namespace],
    ["Job ID", row.jobId],
    ["Alloc ID", row.allocId],
    ["Node ID", row.nodeId],
    ["Datacenter", row.datacenter],
    ["Address", addressOf(row)],
    ["Tags", tagsText(row.tags)],
    ...(row.notReady ? ([["Checks", "failing"]] as const) : []),
  ]);
  return `${facts}\n\n`;
}

/** Formats the address and port of an instance, or only the address if it has no port. */
function addressOf({ address, port }: ServiceRegistration): string {
  if (port === 0) return address;
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}
