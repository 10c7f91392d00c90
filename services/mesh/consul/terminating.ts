import type { GatewayDefinition } from "#core/mesh";
import { type CaRoots, type GatewayService, gatewayServicesQuery, parseGatewayServices } from "#integrations/consul";
import type { SourceObserver } from "#mesh/source";
import { type ConsulView, WatchSet } from "./watch-set.ts";
import { TerminatedWatches } from "./terminated-watches.ts";

/**
 * Watches the Consul data from which a terminating gateway's configuration is built: the list of its services, with
 * wildcards resolved, and the data of each service.
 */
export class TerminatingSource implements Disposable {
  readonly #proxy: GatewayDefinition;
  readonly #consul: ConsulView;
  readonly #observer: SourceObserver;
  readonly #set: WatchSet;
  readonly #services = new Map<string, TerminatedWatches>();
  #roots: CaRoots | undefined;
  #rows: readonly GatewayService[] | undefined;

  constructor(consul: ConsulView, proxy: GatewayDefinition, observer: SourceObserver) {
    this.#proxy = proxy;
    this.#consul = consul;
    this.#observer = observer;
    this.#set = new WatchSet(consul.watches, observer, () => this.#publish());
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("services", gatewayServicesQuery(proxy.service), (text) => {
      this.#rows = text === undefined ? [] : parseGatewayServices(text);
      this.#follow(this.#rows);
    });
  }

  [Symbol.dispose](): void {
    this.#set[Symbol.dispose]();
  }

  #follow(rows: readonly GatewayService[]): void {
    const names = new Set(rows.map((row) => row.Service.Name));
    this.#set.keepOnly("service ", { has: (key) => names.has(key.split(" ")[1] ?? "") });
    for (const known of this.#services.keys()) if (!names.has(known)) this.#services.delete(known);
    for (const name of names)
      if (!this.#services.has(name)) this.#services.set(name, new TerminatedWatches(this.#set, name));
  }

  #publish(): void {
    const [roots, rows] = [this.#roots, this.#rows];
    if (!roots || !rows) return;
    const services = rows.map((row) => this.#services.get(row.Service.Name)?.service(row));
    const known = services.flatMap((service) => service ?? []);
    // Wait until the data of every service has arrived. The wait is short, because each query only has to return once.
    if (known.length < rows.length) return;
    const policies = [...this.#services.values()].flatMap((each) => each.defaultPolicy ?? []);
    const defaultAllow = policies[0] === undefined ? this.#consul.defaultAllow : policies[0] !== "deny";
    this.#observer.changed({
      kind: "terminating-gateway",
      datacenter: this.#consul.datacenter,
      trustDomain: roots.TrustDomain,
      roots: roots.Roots.map((root) => root.RootCert),
      address: this.#proxy.bindAddress,
      port: this.#proxy.port,
      defaultAllow,
      services: known,
    });
  }
}
