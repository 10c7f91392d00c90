import { ok, type Result } from "#core/base";
import { type CatalogueNode, LostNodes, nodeIdOf } from "#core/consul";
import type { ConsulApi, ConsulCluster } from "#client/consul";
import { Queues, sleep } from "#client/waiting";
import type { Consensus } from "#server/consensus";
import type { Machine } from "./machine.ts";

/** The interval at which the leader looks for the services of lost nodes. */
const REAP_INTERVAL_MS = 3_000;
/**
 * The number of rounds (two minutes in total) for which a node stays watched after it was found clean, that is, without
 * services of Drover.
 */
const CLEAN_ROUNDS_MAX = 40;
/** The maximum number of unwatched nodes that one round polls. */
const SWEPT_PER_ROUND_MAX = 3;

interface Watched {
  /** Undefined once the node has been clean for long enough. It is then only polled by `#sweep`. */
  watch: Disposable | undefined;
  cleanRounds: number;
  isBeingSwept?: boolean;
  /**
   * Whether the node may still have services of Drover. These can become ghosts (services that should be removed)
   * without any change in Consul, so every round checks such a node again.
   */
  isSuspect: boolean;
  /** The code of the failure that was logged last, unless an attempt has succeeded since. */
  problem?: string | undefined;
}

/**
 * Removes the services of lost nodes from the catalogue while this server leads. It watches these nodes for a while,
 * because the Consul agent of a lost node may still run, and then puts the services back about once a minute. After
 * that, it only polls ("sweeps") the nodes at a fixed rate.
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

  /**
   * Starts the checks that are due, without waiting for them. If they ran in sequence, each node in an unreachable
   * datacenter would delay the round by a timeout.
   */
  #round(api: ConsulApi): void {
    const { leadership, store } = this.#consensus;
    const nodes = leadership.isEstablished ? this.#lost.update(store) : new Map<string, CatalogueNode>();
    for (const [key, { watch }] of this.#watched) {
      if (nodes.has(key)) continue;
      watch?.[Symbol.dispose]();
      this.#watched.delete(key);
    }
    for (const [key, node] of nodes) {
      const known = this.#watched.get(key);
      if (!known) this.#watched.set(key, { watch: this.#watch(api, key, node), isSuspect: true, cleanRounds: 0 });
      else if (known.isSuspect) {
        // Clear the flag while the attempt runs, so that slow attempts do not pile up. `#reap` sets it again if needed.
        known.isSuspect = false;
        known.watch ??= this.#watch(api, key, node);
        this.#reapSoon(api, key, node);
      } else if (known.watch && ++known.cleanRounds > CLEAN_ROUNDS_MAX) {
        known.watch[Symbol.dispose]();
        known.watch = undefined;
      }
    }
    this.#sweep(api, nodes);
  }

  #watch(api: ConsulApi, key: string, node: CatalogueNode): Disposable {
    return api.watchCatalogue(node, () => this.#reapSoon(api, key, node));
  }

  /** Polls a few of the unwatched nodes. Each then moves to the end of the map, so that all nodes take turns. */
  #sweep(api: ConsulApi, nodes: ReadonlyMap<string, CatalogueNode>): void {
    const due = [...this.#watched].filter(([, { watch, isBeingSwept }]) => !watch && !isBeingSwept);
    for (const [key, watched] of due.slice(0, SWEPT_PER_ROUND_MAX)) {
      const node = nodes.get(key);
      this.#watched.delete(key);
      this.#watched.set(key, watched);
      watched.isBeingSwept = true;
      if (node) this.#reapSoon(api, key, node);
    }
  }

  #reapSoon(api: ConsulApi, key: string, node: CatalogueNode): void {
    void this.#queues.run(key, () => this.#reap(api, key, node));
  }

  async #reap(api: ConsulApi, key: string, node: CatalogueNode): Promise<void> {
    const found = await this.#removeGhosts(api, node);
    const watched = this.#watched.get(key);
    if (!watched) return;
    const { problem } = watched;
    watched.isBeingSwept = false;
    // A failed sweep does not make an unwatched node suspect. Otherwise an outage of Consul would bring all watches
    // back.
    watched.isSuspect = found.ok ? found.value === "services" : watched.watch !== undefined;
    if (watched.isSuspect) watched.cleanRounds = 0;
    if (found.ok && found.value === "unknown") watched.cleanRounds = CLEAN_ROUNDS_MAX;
    watched.problem = found.ok ? undefined : found.failure.code;
    if (found.ok || found.failure.code === problem) return;
    this.#machine.logger.log("warn", `cannot remove the services of the lost node ${key}: ${found.failure.message}`);
  }

  /** Removes the node's ghosts. Returns whether the node had services of Drover, had none, or is unknown to Consul. */
  async #removeGhosts(api: ConsulApi, node: CatalogueNode): Promise<Result<"services" | "clean" | "unknown">> {
    const services = await api.catalogue(node);
    if (!services.ok) return services;
    if (!services.value) return ok("unknown");
    const own = services.value.filter(nodeIdOf);
    for (const service of own) {
      if (!this.#consensus.leadership.isEstablished || !this.#lost.isGhost(this.#consensus.store, service)) continue;
      // If the lost node shared this server's Consul agent, deregister the service there too, so that the Consul agent
      // does not put it back.
      if (node.name === this.#cluster.facts?.nodeName)
        await api.deregister(service.ID, { namespace: service.Namespace });
      const removed = await api.removeFromCatalogue(node, service);
      if (!removed.ok) return removed;
    }
    return ok(own.length > 0 ? "services" : "clean");
  }
}
