import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findNodeId, nodeIdFlag } from "./find.ts";

export const command: Command = {
  path: ["node", "meta", "apply"],
  summary: "Modify node metadata",
  usage: "[options] <key>=<value>...",
  help: "Sets or removes metadata of a node. The change affects scheduling and survives restarts of the agent.",
  usesApi: true,
  flags: [nodeIdFlag, { name: "unset", type: "text", value: "keys", help: "The keys to remove, separated by commas." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api, io } = context;
  const changes = new Map<string, string | null>(
    flags
      .text("unset")
      ?.split(",")
      .map((key) => [key.trim(), null]),
  );
  for (const pair of args) {
    const [key = "", ...value] = pair.split("=");
    if (value.length === 0) return failUsage(context, `${JSON.stringify(pair)} is not a key=value pair`);
    changes.set(key, value.join("="));
  }
  if (changes.size === 0) {
    io.err("Must specify -unset or at least 1 key=value pair\n");
    return 1;
  }
  const nodeId = await findNodeId(context);
  if (!nodeId.ok) return fail(context, "", nodeId.failure);
  const body = JSON.stringify({ Meta: Object.fromEntries(changes) });
  const applied = await api.call("client.meta.apply", { query: { node_id: nodeId.value }, body });
  return applied.ok ? 0 : fail(context, "Error applying dynamic node metadata: ", applied.failure);
}
