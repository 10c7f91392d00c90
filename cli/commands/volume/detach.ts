import { err, isUuid, ok, product, type Result } from "#core/base";
import { CSIVolume, NodeListStub } from "#core/model";
import { canBeginId, searchablePrefix } from "#cli/render";
import { type Command, confirmPrefix, type Context, fail, failUsage, hint } from "#cli/shell";
import { findCsiVolume } from "./csi.ts";

export const command: Command = {
  path: ["volume", "detach"],
  summary: "Detach a volume",
  usage: "[options] <volume> <node>",
  help: "Frees the claims that the ended allocations of a node have on a CSI volume, even if the node cannot unmount it.\nIf the node is down, make sure first that it no longer runs any task. Give the id of the node, or its beginning.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const [wanted, prefix] = args;
  if (wanted === undefined || !prefix || args.length > 2)
    return failUsage(context, "This command takes two arguments: <volume> <node>");
  const node = await findNodeId(context, prefix);
  if (!node.ok) return fail(context, "Error detaching volume: ", node.failure);
  const volume = await confirmPrefix(context, "volume", wanted, await findCsiVolume(context, wanted));
  if (!volume.ok) return fail(context, "Error listing volumes: ", volume.failure);
  const { id, namespace } = volume.value;
  const before = await api.read("csi.read", CSIVolume, { params: { id }, query: { namespace } });
  const answer = await api.call("csi.detach", { params: { id }, query: { namespace, node: node.value } });
  if (!answer.ok) return fail(context, "Error detaching volume: ", answer.failure);
  if (before.ok && !before.value.claims?.some(({ nodeId }) => nodeId === node.value)) {
    io.out(`Volume ${JSON.stringify(id)} has no claim of node ${node.value}, so nothing was detached\n`);
    hint(context, "if the provider still shows an attachment, remove it with the provider's tools");
  } else io.out(`Volume ${JSON.stringify(id)} is detached from node ${node.value}\n`);
  return 0;
}

/** A whole id is not looked up, because the node may have been removed. */
async function findNodeId({ api, program }: Context, prefix: string): Promise<Result<string>> {
  if (isUuid(prefix)) return ok(prefix);
  // Nomad's command prints the server's error about a prefix that is not hexadecimal.
  const asksServer = canBeginId(prefix) || program === product.compatibleName;
  const query = { prefix: searchablePrefix(prefix) };
  const nodes = asksServer ? await api.list("nodes.list", NodeListStub, { query }) : ok([]);
  if (!nodes.ok) return nodes;
  const [first, second] = nodes.value.filter(({ id }) => id.startsWith(prefix));
  if (first && !second) return ok(first.id);
  return err("invalid", `${first ? "several nodes have" : "no node has"} the prefix ${JSON.stringify(prefix)}`, {
    hint: "give the whole id, which `volume status -json` shows for each claim",
  });
}
