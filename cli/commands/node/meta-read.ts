import { keyValues } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findNodeId, nodeIdFlag } from "./find.ts";

export const command: Command = {
  path: ["node", "meta", "read"],
  summary: "Read node metadata",
  usage: "[options]",
  help: "Shows the metadata of a node. The static part comes from its configuration, and the dynamic part from `node meta apply`.",
  usesApi: true,
  flags: [nodeIdFlag, ...jsonAndTemplateFlags],
  run,
};

type Meta = Readonly<Record<string, string | null>>;

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const nodeId = await findNodeId(context);
  if (!nodeId.ok) return fail(context, "", nodeId.failure);
  const answer = await context.api.call("client.meta.read", { query: { node_id: nodeId.value } });
  if (!answer.ok) return fail(context, "Error reading dynamic node metadata: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const read = JSON.parse(answer.value.body) as Record<"Meta" | "Dynamic" | "Static", Meta>;
  context.io.out(
    [section("All", read.Meta), section("Dynamic", read.Dynamic), section("Static", read.Static)].join("\n"),
  );
  return 0;
}

function section(title: string, meta: Meta): string {
  const keys = Object.keys(meta).toSorted((left, right) => (left < right ? -1 : 1));
  return `${title} Meta\n${keyValues(keys.map((key) => [key, meta[key] ?? "<unset>"]))}\n`;
}
