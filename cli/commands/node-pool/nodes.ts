import { NodeListStub } from "#core/model";
import { columns, idShower } from "#cli/render";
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
import { findPool } from "./find.ts";

export const command: Command = {
  path: ["node", "pool", "nodes"],
  summary: "Fetch a list of nodes in a node pool",
  usage: "[options] <node pool>",
  help: "Lists the nodes of a node pool.",
  usesApi: true,
  flags: [...listFlags, { name: "verbose", type: "bool", help: "Shows ids in full." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args[0] === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <node pool>");
  const pool = await findPool(context, args[0]);
  if (!pool.ok) return fail(context, "Error retrieving node pool: ", pool.failure);
  const request = { params: { name: pool.value.name }, query: pageQuery(context) };
  const answer = await api.call("pool.nodes", request);
  if (!answer.ok) return fail(context, "Error querying nodes: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const nodes = api.rowsOf(answer.value, NodeListStub);
  if (!nodes.ok) return fail(context, "Error querying nodes: ", nodes.failure);
  io.out(nodes.value.length === 0 ? "No nodes\n" : `${table(nodes.value, flags.bool("verbose"))}\n`);
  nextPageHint(context, answer.value, "node pool nodes", pool.value.name);
  return 0;
}

function table(nodes: readonly NodeListStub[], verbose: boolean): string {
  const show = idShower(verbose);
  const rows = nodes.map(({ id, datacenter, name, nodeClass, drain, schedulingEligibility, status }) => [
    show(id),
    datacenter,
    name,
    nodeClass,
    drain,
    schedulingEligibility,
    status,
  ]);
  return columns([["ID", "DC", "Name", "Class", "Drain", "Eligibility", "Status"], ...rows]);
}
