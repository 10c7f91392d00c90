import { ok, type Result } from "#core/base";
import { type CatalogueNode, LostNodes, nodeIdOf } from "#core/consul";
import type { ConsulApi, ConsulCluster } from "#client/consul";
import { Queues, sleep } from "#client/waiting";
import type { Consensus } from "#server/consensus";
import type { Machine } from "./machine.ts";

/** The interval at which the leader looks for the services of lost nodes. */
const REAP_INTERVAL_MS = 3_000;

interface Watched {
  readonly watch: Disposable;
  /**
   * Whether the node may still have services of Drover. These can become ghosts (services that should be removed)
   * without any change in Consul, so every round checks such a node again.
   */
  isSuspect: boolean;
  /** The code of the failure that was logged last, unless an attempt has succeeded since. */
  problem?: string | undefined;
}

/**
 * Removes the services of lost nodes from the catalogue while this server leads. It keeps watching these nodes, because a
 * Consul agent that has survived puts its services back about once a minute.
 */
export class ConsulReaper {
  readonly #cluster: ConsulCluster;
  readonly #consensus: Consensus;
  readonly #machine: Machine;
  readonly #lost: LostNodes;
  readonly #watched = new Map<string, Watched>();
  readonly #queues = new Queues();

  constructor(cluster: ConsulCluster, consensus: Consensus, machine: Machine) {
    this.#cluster = cluster;
    this.#consensus = consensus;
    this.#machine = machine;
    this.#lost = new LostNodes(cluster.settings.name);
  }

  async run(): Promise<void> {
    const { timers, consul } = this.#machine;
    while (!consul.closed.aborted) {
      const { api } = this.#cluster;
      if (api) this.#round(api);
      await sleep(timers, REAP_INTERVAL_MS, consul.closed);
    }
  }

  /** No node waits for another, because each one in an unreachable datacenter would add a timeout to the round. */
  #round(api: ConsulApi): void {
    const { leadership, store } = this.#consensus;
    const nodes = leadership.isEstablished ? this.#lost.update(store) : new Map<string, CatalogueNode>();
    for (const [key, { watch }] of this.#watched) {
      if (nodes.has(key)) continue;
      watch[Symbol.dispose]();
      this.#watched.delete(key);
    }
    for (const [key, node] of nodes) {
      const reap = (): void => void this.#queues.run(key, () => this.#reap(api, key, node));
      const known = this.#watched.get(key);
      if (!known) this.#watched.set(key, { watch: api.watchCatalogue(node, reap), isSuspect: true });
      if (!known?.isSuspect) continue;
      // The attempt sets this again when it ends, so that slow attempts do not pile up.
      known.isSuspect = false;
      reap();
    }
  }

  async #reap(api: ConsulApi, key: string, node: CatalogueNode): Promise<void> {
    const left = await this.#removeGhosts(api, node);
    const watched = this.#watched.get(key);
    if (!watched) return;
    const { problem } = watched;
    watched.isSuspect = !left.ok || left.value;
    watched.problem = left.ok ? undefined : left.failure.code;
    if (left.ok || left.failure.code === problem) return;
    this.#machine.logger.log("warn", `cannot remove the services of the lost node ${key}: ${left.failure.message}`);
  }

  /** Returns whether the node had services of Drover. */
  async #removeGhosts(api: ConsulApi, node: CatalogueNode): Promise<Result<boolean>> {
    const services = await api.catalogue(node);
    if (!services.ok) return services;
    const own = (services.value ?? []).filter(nodeIdOf);
    for (const service of own) {
      if (!this.#consensus.leadership.isEstablished || !this.#lost.isGhost(this.#consensus.store, service)) continue;
      // A node may share the Consul agent of this server, which then forgets the service for good.
      if (node.name === this.#cluster.facts?.nodeName)
        await api.deregister(service.ID, { namespace: service.Namespace });
      const removed = await api.removeFromCatalogue(node, service);
      if (!removed.ok) return removed;
    }
    return ok(own.length > 0);
  }
}
