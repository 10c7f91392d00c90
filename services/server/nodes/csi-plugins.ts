import { type CsiRole, csiRolesOf, type Node } from "#core/model";
import type { Store } from "#core/store";

/**
 * Drops the CSI plugins that a node reports although no allocation on it is such a plugin. Otherwise, any node could
 * pose as a controller, receive the secrets of all its volumes, and confirm detachments that never happened.
 */
export function withPlacedCsiPlugins({ allocations, nodes }: Store, node: Node): Node {
  const isPlaced = (pluginId: string, role: CsiRole, allocId: string): boolean => {
    const slot = allocations.slotOf(allocId);
    if (slot === undefined || nodes.idAt(allocations.columns.node.get(slot)) !== node.id) return false;
    return (allocations.versionAt(slot).group.tasks ?? []).some(
      ({ csiPluginConfig: plugin }) => plugin?.id === pluginId && csiRolesOf(plugin.type).includes(role),
    );
  };
  const placed = (role: CsiRole, reported: Node["csiNodePlugins"]): Node["csiNodePlugins"] =>
    reported && Object.fromEntries(Object.entries(reported).filter(([id, info]) => isPlaced(id, role, info.allocId)));
  return {
    ...node,
    csiControllerPlugins: placed("controller", node.csiControllerPlugins),
    csiNodePlugins: placed("node", node.csiNodePlugins),
  };
}
