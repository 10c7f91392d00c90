import { ok, type Result } from "#core/base";
import { NodeListStub } from "#core/model";
import { findNodeStub } from "#cli/commands/node";
import type { Context } from "#cli/shell";
import type { Target } from "./capture.ts";

const NODES_MAX = 10;

/**
 * Returns the agents that the options select. If none is found, it falls back to the agent that this command talks to.
 */
export async function findTargets(context: Context): Promise<Result<readonly Target[]>> {
  const nodeIds = await findNodes(context);
  if (!nodeIds.ok) return nodeIds;
  const targets = [
    ...(await findServers(context)).map((name) => ({ folder: `server/${fileName(name)}`, query: { server_id: name } })),
    ...nodeIds.value.map((id) => ({ folder: `client/${fileName(id)}`, query: { node_id: id } })),
  ];
  return ok(targets.length > 0 ? targets : [{ folder: "agent", query: {} }]);
}

function fileName(name: string): string {
  return name.replace(/[^\w.-]|^\./g, "_");
}

function namesOf({ flags }: Context, flag: string): string[] {
  return [...new Set((flags.text(flag) ?? "all").split(",").filter(Boolean))];
}

async function findServers(context: Context): Promise<string[]> {
  const names = namesOf(context, "server-id");
  if (!names.includes("all")) return names;
  const answer = await context.api.call("agent.members");
  if (!answer.ok) return [];
  const { Members, ServerRegion } = JSON.parse(answer.value.body) as {
    readonly ServerRegion: string;
    readonly Members: readonly { Name: string; Status: string; Tags: { region?: string } }[];
  };
  return Members.filter(({ Status, Tags }) => Status === "alive" && Tags.region === ServerRegion).map(
    ({ Name }) => Name,
  );
}

async function findNodes(context: Context): Promise<Result<string[]>> {
  const { api, flags } = context;
  const names = namesOf(context, "node-id");
  if (names.includes("all")) {
    const nodeClass = flags.text("node-class");
    const filter = `Status == "ready"${nodeClass === undefined ? "" : ` and NodeClass == ${JSON.stringify(nodeClass)}`}`;
    const query = { filter, per_page: flags.int("max-nodes") ?? NODES_MAX, stale: true };
    const nodes = await api.list("nodes.list", NodeListStub, { query });
    return ok(nodes.ok ? nodes.value.map(({ id }) => id) : []);
  }
  const ids = new Set<string>();
  for (const name of names) {
    const node = await findNodeStub(context, name, "prefix or id");
    if (!node.ok) return node;
    ids.add(node.value.id);
  }
  return ok([...ids]);
}
