import {
  type CaRoots,
  type GatewayService,
  gatewayServicesQuery,
  parseGatewayServices,
  type Watches,
} from "#integrations/consul";
import { terminatingResources } from "#integrations/envoy";
import type { Place, RoleObserver } from "#mesh/source";
import { WatchSet } from "./watch-set.ts";
import { TerminatedWatches } from "./terminated-watches.ts";

export interface TerminatingOptions {
  readonly service: string;
  readonly bindAddress: string;
}

/**
 * Watches the Consul data from which a terminating gateway's configuration is built: the list of its services, with
 * wildcards resolved, and the data of each service.
 */
export class TerminatingSource implements Disposable {
  readonly #options: TerminatingOptions;
  readonly #place: Place;
  readonly #observer: RoleObserver;
  readonly #set: WatchSet;
  readonly #services = new Map<string, TerminatedWatches>();
  #roots: CaRoots | undefined;
  #rows: readonly GatewayService[] | undefined;

  constructor(watches: Watches, options: TerminatingOptions, place: Place, observer: RoleObserver) {
    this.#options = options;
    this.#place = place;
    this.#observer = observer;
    this.#set = new WatchSet(watches, observer, () => this.#publish());
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("services", gatewayServicesQuery(options.service), (text) => {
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
    const defaultAllow = policies[0] === undefined ? this.#place.defaultAllow : policies[0] !== "deny";
    this.#observer.changed(
      terminatingResources({
        datacenter: this.#place.datacenter,
        trustDomain: roots.TrustDomain,
        roots: roots.Roots.map((root) => root.RootCert),
        address: this.#options.bindAddress,
        port: this.#place.port,
        defaultAllow,
        services: known,
      }),
    );
  }
}
