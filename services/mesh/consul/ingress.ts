import {
  type CaRoots,
  type GatewayService,
  gatewayServicesQuery,
  type Leaf,
  leafQuery,
  parseGatewayServices,
  parseLeaf,
  type Watches,
} from "#integrations/consul";
import { type IngressListener, ingressResources, type IngressService, type Protocol } from "#integrations/envoy";
import { type Place, type RoleObserver, upstreamSettings } from "#mesh/source";
import { ChainWatches } from "./chain-watches.ts";
import { WatchSet } from "./watch-set.ts";

export interface IngressOptions {
  readonly service: string;
  readonly bindAddress: string;
  readonly gatewayService: string;
}

/**
 * Watches the Consul data from which an ingress gateway's configuration is built: the list of its services, with
 * wildcards resolved, and their discovery chains.
 */
export class IngressSource implements Disposable {
  readonly #options: IngressOptions;
  readonly #place: Place;
  readonly #observer: RoleObserver;
  readonly #set: WatchSet;
  readonly #chains: ChainWatches;
  #roots: CaRoots | undefined;
  #leaf: Leaf | undefined;
  #rows: readonly GatewayService[] | undefined;

  constructor(watches: Watches, options: IngressOptions, place: Place, observer: RoleObserver) {
    this.#options = options;
    this.#place = place;
    this.#observer = observer;
    this.#set = new WatchSet(watches, observer, () => this.#publish());
    this.#chains = new ChainWatches(this.#set, {
      datacenter: place.datacenter,
      gatewayService: options.gatewayService,
    });
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("leaf", leafQuery(options.service), (text) => {
      this.#leaf = text === undefined ? undefined : parseLeaf(text);
    });
    this.#set.watch("services", gatewayServicesQuery(options.service), (text) => {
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
    this.#observer.changed(
      ingressResources({
        service: this.#options.service,
        datacenter: this.#place.datacenter,
        trustDomain: roots.TrustDomain,
        roots: roots.Roots.map((root) => root.RootCert),
        leaf,
        address: this.#options.bindAddress,
        listeners: this.#listeners(rows),
      }),
    );
  }

  #listeners(rows: readonly GatewayService[]): IngressListener[] {
    const ports = [...new Set(rows.map((row) => row.Port ?? 0))].toSorted((left, right) => left - right);
    return ports.map((port) => {
      const own = rows.filter((row) => row.Port === port);
      const protocol = (own[0]?.Protocol ?? "tcp") as Protocol;
      return { port, protocol, services: own.flatMap((row) => this.#service(row, port)) };
    });
  }

  #service({ Service: { Name: service }, Hosts: hosts }: GatewayService, bindPort: number): IngressService[] {
    const chain = this.#chains.chain(service);
    if (!chain) return [];
    const bindAddress = this.#options.bindAddress;
    const upstream = {
      id: service,
      bindAddress,
      bindPort,
      chain,
      instances: this.#chains.instances(service),
      gateways: this.#chains.gateways,
      ...upstreamSettings(null, { service, datacenter: undefined, bindAddress, bindPort }),
      mirror: this.#chains.mirror(service),
    };
    return [{ hosts: hosts ?? [], upstream }];
  }
}
