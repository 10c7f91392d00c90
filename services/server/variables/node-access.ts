import { err, ok, type Result } from "#core/base";
import type { ClientStatus } from "#core/model";
import type { Store } from "#core/store";

/**
 * The statuses of unfinished allocations. The desired status is ignored, because an allocation that was told to stop
 * may still need variables for its poststop tasks.
 */
const UNFINISHED: ReadonlySet<ClientStatus> = new Set(["pending", "running", "unknown"]);

/**
 * Lets a node read only in the namespaces of its unfinished allocations. `credentials` is undefined if the caller is
 * not a node, and then the check passes.
 */
export function checkNodeAccess(
  { nodes, allocations }: Store,
  credentials: string | undefined,
  namespace: string,
): Result<void> {
  if (credentials === undefined) return ok(undefined);
  const [nodeId = "", secretId] = credentials.split(":");
  const node = nodes.get(nodeId);
  if (!node || node.secretId.reveal("authenticate") !== secretId) return err("denied", "node secret ID does not match");
  const isAllowed = allocations
    .ofNode(nodes.slotOf(nodeId))
    .some((slot) => UNFINISHED.has(allocations.clientAt(slot)) && allocations.jobAt(slot).namespace === namespace);
  if (isAllowed) return ok(undefined);
  return err(
    "denied",
    `node ${JSON.stringify(node.name)} runs no allocation in namespace ${JSON.stringify(namespace)}`,
  );
}
