import { NodePool } from "#core/model";
import { columns } from "#cli/render";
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

export const command: Command = {
  path: ["node", "pool", "list"],
  summary: "List node pools",
  usage: "[options]",
  help: "Lists all node pools.",
  usesApi: true,
  flags: listFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const query = pageQuery(context);
  const answer = await api.call("pools.list", { query });
  if (!answer.ok) return fail(context, "Error querying node pools: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const pools = api.rowsOf(answer.value, NodePool);
  if (!pools.ok) return fail(context, "Error querying node pools: ", pools.failure);
  const rows = pools.value.map(({ name, description }) => [name, description]);
  io.out(rows.length === 0 ? "No node pools\n" : `${columns([["Name", "Description"], ...rows])}\n`);
  nextPageHint(context, answer.value, "node pool list");
  return 0;
}
