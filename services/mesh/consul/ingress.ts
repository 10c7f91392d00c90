import type { GatewayDefinition } from "#core/mesh";
import {
  type CaRoots,
  type GatewayService,
  gatewayServicesQuery,
  type Leaf,
  leafQuery,
  parseGatewayServices,
  parseLeaf,
} from "#integrations/consul";
import { ingressListeners, type SourceObserver } from "#mesh/source";
import { ChainWatches } from "./chain-watches.ts";
import { type ConsulView, WatchSet } from "./watch-set.ts";

/**
 * Watches the Consul data from which an ingress gateway's configuration is built: the list of its services, with
 * wildcards resolved, and their discovery chains.
 */
export class IngressSource implements Disposable {
  readonly #proxy: GatewayDefinition;
  readonly #consul: ConsulView;
  readonly #observer: SourceObserver;
  readonly #set: WatchSet;
  readonly #chains: ChainWatches;
  #roots: CaRoots | undefined;
  #leaf: Leaf | undefined;
  #rows: readonly GatewayService[] | undefined;

  constructor(consul: ConsulView, proxy: GatewayDefinition, observer: SourceObserver) {
    this.#proxy = proxy;
    this.#consul = consul;
    this.#observer = observer;
    this.#set = new WatchSet(consul.watches, observer, () => this.#publish());
    this.#chains = new ChainWatches(this.#set, {
      datacenter: consul.datacenter,
      gatewayService: proxy.gatewayService,
    });
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("leaf", leafQuery(proxy.service), (text) => {
      this.#leaf = text === undefined ? undefined : parseLeaf(text);
    });
    this.#set.watch("services", gatewayServicesQuery(proxy.service), (text) => {
      this.#rows = text === undefined ? [] : parseGatewayServices(text);
      this.#chains.follow(this.#rows.map((row) => ({ service: row.Service.Name, datacenter: undefined })));
    });
  }

  [Symbol.dispose](): void {
    this.#set[Symbol.dispose]();
  }

  #publish(): void {
    const [roots, leaf, rows] = [this.#roots, this.#leaf, this.#rows];
    if (!roots || !leaf || !rows || !this.#chains.isComplete()) return;
    this.#observer.changed({
      kind: "ingress-gateway",
      service: this.#proxy.service,
      datacenter: this.#consul.datacenter,
      trustDomain: roots.TrustDomain,
      roots: roots.Roots.map((root) => root.RootCert),
      leaf,
      address: this.#proxy.bindAddress,
      listeners: ingressListeners(rows, this.#chains, this.#proxy.bindAddress),
    });
  }
}
