import { err, ok, type Result } from "#core/base";
import { mayUseAnyIdentity } from "#core/keyring";
import type { Store } from "#core/store";

/**
 * Lets a node read only in the namespaces of tasks that it may still run. `credentials` is undefined if the caller is
 * not a node, and then the check passes.
 */
export function checkNodeAccess(store: Store, credentials: string | undefined, namespace: string): Result<void> {
  if (credentials === undefined) return ok(undefined);
  const { nodes, allocations } = store;
  const [nodeId = "", secretId] = credentials.split(":");
  const node = nodes.get(nodeId);
  if (!node || node.secretId.reveal("authenticate") !== secretId) return err("denied", "node secret ID does not match");
  const isAllowed = allocations
    .ofNode(nodes.slotOf(nodeId))
    .some((slot) => allocations.jobAt(slot).namespace === namespace && mayUseAnyIdentity(store, slot));
  if (isAllowed) return ok(undefined);
  return err(
    "denied",
    `node ${JSON.stringify(node.name)} runs no allocation in namespace ${JSON.stringify(namespace)}`,
  );
}
