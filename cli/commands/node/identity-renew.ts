import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findNodeStub } from "./find.ts";

export const command: Command = {
  path: ["node", "identity", "renew"],
  summary: "Force a node to renew its identity",
  usage: "[options] <node_id>",
  help: "Makes a node request a new identity, signed with the active root key.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const [wanted = "", extra] = context.args;
  if (wanted === "" || extra !== undefined) return failUsage(context, "This command takes one argument: <node_id>");
  const node = await findNodeStub(context, wanted, "prefix or id");
  if (!node.ok) return fail(context, "", node.failure);
  const renewed = await context.api.call("client.identity.renew", { body: JSON.stringify({ NodeID: node.value.id }) });
  return renewed.ok ? 0 : fail(context, "Error requesting node identity renewal: ", renewed.failure);
}
