import { err, ok, product, type Result } from "#core/base";
import { NodeListStub } from "#core/model";
import { canBeginId, searchablePrefix } from "#cli/render";
import type { Context, Flag } from "#cli/shell";
import { nodeTable } from "./table.ts";

/** Returns the node id of the agent that the command talks to, or an empty string if that agent runs no client. */
export async function ownNodeId(context: Context): Promise<string> {
  const self = await context.api.call("agent.self");
  const stats = self.ok
    ? (JSON.parse(self.value.body) as { stats?: { client?: { node_id?: string } } }).stats
    : undefined;
  return stats?.client?.node_id ?? "";
}

/**
 * Finds the only node whose name is `wanted` or whose id begins with it. If the program was invoked as `nomad`, only
 * ids are matched, and `named` completes the error message "No node(s) with ... found".
 */
export async function findNodeStub(
  context: Context,
  wanted: string,
  named: "prefix" | "prefix or id",
): Promise<Result<NodeListStub>> {
  const isCompatible = context.program === product.compatibleName;
  const prefix = isCompatible || canBeginId(wanted) ? searchablePrefix(wanted) : undefined;
  const byId =
    prefix === undefined ? ok([]) : await context.api.list("nodes.list", NodeListStub, { query: { prefix } });
  if (!byId.ok) return explained(byId);
  const filter = `Name == ${JSON.stringify(wanted)}`;
  const byName = isCompatible ? ok([]) : await context.api.list("nodes.list", NodeListStub, { query: { filter } });
  if (!byName.ok) return explained(byName);
  const ids = new Set(byName.value.map(({ id }) => id));
  const matching = [...byName.value, ...byId.value.filter(({ id }) => id.startsWith(wanted) && !ids.has(id))];
  const [first, ...others] = matching;
  if (others.length > 0) {
    const what = isCompatible ? "Prefix matched multiple nodes" : "Several nodes match this name or id prefix";
    return err("invalid", `${what}\n\n${await nodeTable(context, matching)}`);
  }
  if (first !== undefined) return ok(first);
  const message = isCompatible ? `No node(s) with ${named} ${JSON.stringify(wanted)} found` : noSuchNode(wanted);
  return err("not_found", message, { hint: `\`${context.program} node status\` lists the nodes` });
}

export function noSuchNode(wanted: string): string {
  return `No node has the name ${JSON.stringify(wanted)}, or an id that begins with it`;
}

export function explained<T>(found: Result<T>): Result<T> {
  if (found.ok) return found;
  return { ok: false, failure: { ...found.failure, message: `Error querying node info: ${found.failure.message}` } };
}

/** Finds the node that the command is about: the one that its argument names, or the agent's own node with `-self`. */
export async function findChosenNode(context: Context): Promise<Result<NodeListStub>> {
  const { args, flags } = context;
  if (!flags.bool("self")) return findNodeStub(context, args[0] ?? "", "prefix or id");
  const own = await ownNodeId(context);
  if (own === "") return err("not_found", "The agent runs no node", { hint: "give the id of a node instead of -self" });
  return findNodeStub(context, own, "prefix or id");
}

export const nodeIdFlag: Flag = {
  name: "node-id",
  type: "text",
  value: "node",
  help: "The node. By default, it is that of the agent that answers.",
};

/** Returns the id of the node that `-node-id` names, or undefined without that option. */
export async function findNodeId(context: Context): Promise<Result<string | undefined>> {
  const wanted = context.flags.text("node-id");
  if (wanted === undefined) return ok(undefined);
  const found = await findNodeStub(context, wanted, "prefix or id");
  return found.ok ? ok(found.value.id) : found;
}
