import { err, ok, type Result } from "#core/base";
import { NodePool } from "#core/model";
import type { Context } from "#cli/shell";

/** Finds the node pool that has this name, or else the only one whose name begins with it. */
export async function findPool({ api, program }: Context, wanted: string): Promise<Result<NodePool>> {
  const found = await api.list("pools.list", NodePool, { query: { prefix: wanted } });
  if (!found.ok) return found;
  const exact = found.value.find(({ name }) => name === wanted);
  const [first, ...others] = exact ? [exact] : found.value;
  if (first === undefined)
    return err("not_found", `No node pool with prefix ${JSON.stringify(wanted)} found`, {
      hint: `\`${program} node pool list\` lists all node pools`,
    });
  if (others.length === 0) return ok(first);
  const names = found.value.map(({ name }) => name).join("\n");
  return err("invalid", `Prefix matched multiple node pools\n\n${names}`);
}
