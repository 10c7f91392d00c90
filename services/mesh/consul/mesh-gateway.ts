import type { GatewayDefinition, HealthRow } from "#core/mesh";
import {
  type CaRoots,
  catalogQuery,
  connectQuery,
  datacentersQuery,
  entriesQuery,
  instancesQuery,
  type ServiceResolver,
} from "#integrations/consul";
import type { SourceObserver } from "#mesh/source";
import { type ConsulView, WatchSet } from "./watch-set.ts";

/** A service, or a subset of one, that is reached through the gateway. */
interface Served {
  readonly name: string;
  readonly subset: string;
  readonly filter: string | undefined;
}

/**
 * Watches the Consul data from which a mesh gateway's configuration is built: the services of this datacenter with
 * their subsets, and the gateways of other datacenters.
 */
export class MeshGatewaySource implements Disposable {
  readonly #proxy: GatewayDefinition;
  readonly #consul: ConsulView;
  readonly #observer: SourceObserver;
  readonly #set: WatchSet;
  readonly #rows = new Map<string, readonly HealthRow[]>();
  #roots: CaRoots | undefined;
  #datacenters: readonly string[] | undefined;
  #names: readonly string[] | undefined;
  #resolvers: readonly ServiceResolver[] | undefined;

  constructor(consul: ConsulView, proxy: GatewayDefinition, observer: SourceObserver) {
    this.#proxy = proxy;
    this.#consul = consul;
    this.#observer = observer;
    this.#set = new WatchSet(consul.watches, observer, () => this.#publish());
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("datacenters", datacentersQuery, (text) => {
      this.#datacenters = JSON.parse(text ?? "[]") as readonly string[];
      this.#watchRemotes();
    });
    this.#set.watch("catalog", catalogQuery, (text) => {
      this.#names = Object.keys(JSON.parse(text ?? "{}") as object);
      this.#watchServices();
    });
    this.#set.watch("resolvers", entriesQuery("service-resolver"), (text) => {
      this.#resolvers = (JSON.parse(text ?? "[]") ?? []) as readonly ServiceResolver[];
      this.#watchServices();
    });
  }

  [Symbol.dispose](): void {
    this.#set[Symbol.dispose]();
  }

  #remotes(): string[] {
    return (this.#datacenters ?? []).filter((each) => each !== this.#consul.datacenter).toSorted();
  }

  #watchRemotes(): void {
    const wanted = new Map(this.#remotes().map((remote) => [`remote ${remote}`, remote]));
    this.#follow("remote ", wanted, (remote) => instancesQuery(this.#proxy.service, remote));
  }

  /**
   * Returns the services and subsets that can be reached through the gateway. Sidecars appear in the catalogue as
   * services too, but they are left out, because callers address a service and never its sidecar.
   */
  #served(): Map<string, Served> {
    const resolvers = new Map((this.#resolvers ?? []).map((each) => [each.Name, each]));
    const names = (this.#names ?? []).filter((name) => !name.endsWith("-sidecar-proxy") && name !== "consul");
    const served = names.flatMap((name): Served[] => {
      const subsets = Object.entries(resolvers.get(name)?.Subsets ?? {});
      return [
        { name, subset: "", filter: undefined },
        ...subsets.map(([subset, { Filter: filter }]) => ({ name, subset, filter })),
      ];
    });
    return new Map(served.map((each) => [`service ${each.subset} ${each.name} ${each.filter ?? ""}`, each]));
  }

  #watchServices(): void {
    if (!this.#names || !this.#resolvers) return;
    this.#follow("service ", this.#served(), ({ name, filter }) => connectQuery(name, filter));
  }

  /**
   * Keeps one watch of instances for each entry in `wanted`, and stops all other watches whose keys have this prefix.
   */
  #follow<T>(
    prefix: string,
    wanted: ReadonlyMap<string, T>,
    blockingQuery: (item: T) => ReturnType<typeof connectQuery>,
  ): void {
    for (const gone of this.#set.keepOnly(prefix, wanted)) this.#rows.delete(gone);
    for (const [key, item] of wanted)
      this.#set.watchInstances(key, blockingQuery(item), (rows) => this.#rows.set(key, rows));
  }

  /**
   * Builds the configuration once the data of this datacenter is complete. It does not wait for other datacenters,
   * whose gateways are added when their data arrives.
   */
  #publish(): void {
    const roots = this.#roots;
    if (!roots || !this.#datacenters || !this.#names || !this.#resolvers) return;
    const served = [...this.#served()];
    if (!served.every(([key]) => this.#rows.has(key))) return;
    const services = served.flatMap(([key, { name, subset }]) => {
      const rows = this.#rows.get(key) ?? [];
      // A service without a sidecar does not belong to the mesh.
      return rows.length === 0 && subset === "" ? [] : [{ name, subset, rows }];
    });
    this.#observer.changed({
      kind: "mesh-gateway",
      datacenter: this.#consul.datacenter,
      trustDomain: roots.TrustDomain,
      address: this.#proxy.bindAddress,
      port: this.#proxy.port,
      services,
      remotes: new Map(this.#remotes().map((remote) => [remote, this.#rows.get(`remote ${remote}`) ?? []])),
    });
  }
}
