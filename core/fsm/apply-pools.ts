import { err, ok, type Result } from "#core/base";
import { NodePool } from "#core/model";
import { empty } from "#core/schema";
import { sharedKey } from "#core/sharing";
import type { Store } from "#core/store";
import type { NodePoolDelete, NodePoolPut } from "./node-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

const DAY_NS = 86_400 * 1e9;

/** These pools always exist, and nobody can change them. */
const builtInPools: ReadonlyMap<string, string> = new Map([
  ["all", "Node pool with all nodes in the cluster."],
  ["default", "Default node pool."],
]);

export function isBuiltInPool(name: string): boolean {
  return builtInPools.has(name);
}

/** Creates the built-in pools, and the pool of a node that registers, unless they exist. */
export function ensurePools({ store, index }: Pick<Applying, "store" | "index">, ...names: readonly string[]): void {
  for (const name of new Set([...builtInPools.keys(), ...names])) {
    if (store.nodePools.get(name)) continue;
    const description = builtInPools.get(name) ?? "";
    const known = { name, description, nodeIdentityTtlNs: DAY_NS, createIndex: index, modifyIndex: index };
    store.putNodePool(empty(NodePool, known));
    // Only the authority accepts requests to delete pools, and it does not know a pool that another region has created
    // here. So mark the pool as a leftover, which is removed once nothing uses it.
    const { role = "holder", leftovers } = store.sharing.row ?? {};
    if (role !== "holder" && !isBuiltInPool(name))
      store.sharing.update({ leftovers: [...(leftovers ?? []), sharedKey("node pool", name)] });
  }
}

export function applyNodePoolPut({ store, index }: Applying, { pool }: NodePoolPut): Result<Outcome> {
  if (isBuiltInPool(pool.name))
    return err("bad_request", `modifying node pool ${JSON.stringify(pool.name)} is not allowed`);
  const createIndex = store.nodePools.get(pool.name)?.createIndex ?? index;
  store.putNodePool({ ...pool, nodeIdentityTtlNs: pool.nodeIdentityTtlNs || DAY_NS, createIndex, modifyIndex: index });
  return ok({});
}

export function applyNodePoolDelete({ store }: Applying, { name, region }: NodePoolDelete): Result<Outcome> {
  if (!store.nodePools.get(name)) return err("invalid", `node pool ${name} not found`);
  const use = poolUse(store, name);
  if (use !== undefined)
    return err(
      "invalid",
      `1 error occurred:\n\t* node pool ${JSON.stringify(name)} has ${use} in regions: [${region}]\n\n`,
    );
  if (isBuiltInPool(name)) return err("invalid", `node pool ${JSON.stringify(name)} is built in and cannot be deleted`);
  store.deleteNodePool(name);
  return ok({});
}

/** Says what still uses a pool, or returns undefined if nothing does. */
export function poolUse({ nodes, jobs }: Store, name: string): string | undefined {
  for (const node of nodes.values()) if (node.nodePool === name) return "nodes";
  for (const job of jobs.values()) if (job.nodePool === name && job.status !== "dead") return "non-terminal jobs";
  return undefined;
}
