import type { Permissions } from "#core/acl";
import { err, ok, ownMember, type Result, shortId } from "#core/base";
import { hasVolumeNamed, NODE_VOLUMES_MAX } from "#core/fsm";
import { type HostVolume, type Node, volumePluginAttribute } from "#core/model";
import { allowsPool, constraintText, meets, TextSearch } from "#core/scheduler";
import type { Store } from "#core/store";

const NAME_TAKEN = "already has a volume of this name";
const POOL_FORBIDDEN = "is in a node pool that the namespace or your token does not allow";
const NODES_NAMED_MAX = 3;

/**
 * Chooses the node for a new volume. Among the suitable nodes it takes the one with the fewest volumes, so that the
 * volumes of a replicated service end up on different machines.
 */
export function placeVolume(store: Store, volume: HostVolume, permissions: Permissions): Result<Node> {
  const search = new TextSearch(store.nodes.size);
  const chosen = store.nodes.get(volume.nodeId);
  const pool = chosen
    ? [chosen]
    : [...store.nodes.values()].filter(({ nodePool }) => ["", nodePool].includes(volume.nodePool));
  const judged = pool.map((node): Judged => {
    const count = store.volumes.ofNode(node.id).length;
    if (!allowsPool(store.namespaces.get(volume.namespace), node.nodePool) || !permissions.mayRunIn(node.nodePool))
      return { node, count, fault: POOL_FORBIDDEN };
    // A node that is named explicitly may be ineligible, so that operators can prepare it before it gets work.
    const fault = unsuitable(node, volume, search) ?? (chosen ? undefined : closed(store, node, volume, count));
    return { node, count, fault };
  });
  const [best] = judged.filter(({ fault }) => fault === undefined).sort((one, other) => one.count - other.count);
  return best ? ok(best.node) : noPlace(volume, judged);
}

interface Judged {
  readonly node: Node;
  /** The number of dynamic volumes on the node. */
  readonly count: number;
  readonly fault: string | undefined;
}

function unsuitable(node: Node, { pluginId, constraints }: HostVolume, search: TextSearch): string | undefined {
  if (ownMember(node.attributes ?? {}, volumePluginAttribute(pluginId)) === undefined)
    return `has no plugin ${JSON.stringify(pluginId)}`;
  const unmet = constraints?.find((constraint) => !meets(node, constraint, search));
  return unmet && `does not meet the constraint ${constraintText(unmet)}`;
}

function closed(store: Store, node: Node, { name }: HostVolume, count: number): string | undefined {
  if (hasVolumeNamed(store, node, name)) return NAME_TAKEN;
  if (node.status !== "ready") return `is ${node.status}`;
  if (node.schedulingEligibility !== "eligible") return "is not eligible";
  return count >= NODE_VOLUMES_MAX ? `already has ${NODE_VOLUMES_MAX} volumes` : undefined;
}

function noPlace({ name }: HostVolume, judged: readonly Judged[]): Result<never> {
  const taken = judged.filter(({ fault }) => fault === NAME_TAKEN).length;
  const forbidden = judged.filter(({ fault }) => fault === POOL_FORBIDDEN).length;
  const counts = `${taken} nodes had existing volume, ${forbidden} nodes filtered by node pool governance, ${judged.length - taken - forbidden} nodes were infeasible`;
  const examples = judged.slice(0, NODES_NAMED_MAX).map(({ node, fault }) => `node ${shortId(node.id)} ${fault}`);
  return err("invalid", `could not place volume ${JSON.stringify(name)}: no node meets constraints: ${counts}`, {
    hint: examples.join("; ") || "there is no node to choose from; start a client in the node pool",
  });
}
