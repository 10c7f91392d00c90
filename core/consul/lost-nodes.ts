import { mayRunTasks } from "#core/keyring";
import type { Store } from "#core/store";
import { consulAttribute } from "./facts.ts";
import { allocIdOf, nodeIdOf } from "./reconcile.ts";
import { ID_PREFIX, type ListedService } from "./registration.ts";

/** The maximum number of purged nodes that a leader remembers in order to remove their services from the catalogue. */
const PURGED_NODES_MAX = 256;

export interface CatalogueNode {
  readonly name: string;
  readonly datacenter?: string | undefined;
}

/**
 * Tracks lost nodes for one Consul cluster, so that the leader can remove their services. A lost node cannot do that
 * itself.
 */
export class LostNodes {
  readonly #cluster: string;
  readonly #places = new Map<string, CatalogueNode>();

  constructor(cluster: string) {
    this.#cluster = cluster;
  }

  /** Returns the Consul nodes of all nodes that are down, disconnected or purged, keyed by `datacenter/name`. */
  update(store: Store): Map<string, CatalogueNode> {
    const nameKey = `unique.${consulAttribute(this.#cluster, "name")}`;
    const datacenterKey = consulAttribute(this.#cluster, "datacenter");
    for (const { id, attributes } of store.nodes.values()) {
      const name = attributes?.[nameKey];
      if (name) this.#places.set(id, { name, datacenter: attributes[datacenterKey] });
    }
    const lost = [...this.#places].filter(([id]) => isLost(store, id));
    for (const [id] of lost.filter(([each]) => !store.nodes.get(each)).slice(0, -PURGED_NODES_MAX))
      this.#places.delete(id);
    return new Map(lost.map(([, place]) => [`${place.datacenter}/${place.name}`, place]));
  }

  /**
   * Whether a service belongs to a lost node and should be removed. Allocations keep their services during
   * `disconnect.lost_after`. A server's services also stay, because the server may outlive the client in the same
   * agent.
   */
  isGhost(store: Store, service: ListedService): boolean {
    const [nodeId = "", allocId] = [nodeIdOf(service), allocIdOf(service.ID)];
    if (!this.#places.has(nodeId) || !isLost(store, nodeId)) return false;
    if (allocId === undefined) return service.ID.startsWith(`${ID_PREFIX}client-`);
    const slot = store.allocations.slotOf(allocId);
    return slot === undefined || !mayRunTasks(store, slot);
  }
}

function isLost({ nodes }: Store, id: string): boolean {
  const status = nodes.get(id)?.status;
  return status !== "ready" && status !== "initializing";
}
