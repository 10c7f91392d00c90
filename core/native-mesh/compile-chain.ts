/**
 * Compiles routers, splitters and resolvers into the discovery chain of a service, by the rules that Consul documents
 * (https://developer.hashicorp.com/consul/docs/manage-traffic/discovery-chain).
 */
import { failure, FailureError, ownMember, type Result, resultOf } from "#core/base";
import {
  type ChainNode,
  type ChainTarget,
  type DiscoveryChain,
  type HeaderChanges,
  type HeaderModifiers,
  isHttp,
  serviceSni,
} from "#core/mesh";
import type { Entries } from "./entries.ts";
import type { EntryOf } from "./entry.ts";

/** The location for which a chain is compiled. A datacenter here is a region, because identities use Consul's terms. */
export interface ChainPlace {
  readonly trustDomain: string;
  /** The datacenter of the caller. */
  readonly datacenter: string;
  /** The datacenter in which the caller looks for the service, if that is another one. */
  readonly targetDatacenter?: string;
}

interface Address {
  readonly service: string;
  readonly subset: string;
  readonly datacenter: string;
}

interface AddressChange {
  readonly Service?: string | undefined;
  readonly ServiceSubset?: string | undefined;
  readonly Datacenter?: string | undefined;
}

type Split = NonNullable<ChainNode["Splits"]>[number];

/**
 * The maximum work for one chain, as `Entries.lookUps` measures it. Nested splitters multiply their splits, so a few
 * small entries could otherwise produce an enormous chain.
 */
const LOOK_UPS_MAX = 10_000;
const SPLITTER_DEPTH_MAX = 16;

export function compileChain(entries: Entries, service: string, place: ChainPlace): Result<DiscoveryChain> {
  return resultOf(() => new ChainCompiler(entries, service, place).compile());
}

/**
 * Compiles one chain. The methods `#router`, `#splitterOrResolver` and `#resolver` each add a node and return its key.
 * An invalid chain throws a `FailureError`.
 */
class ChainCompiler {
  readonly #entries: Entries;
  readonly #start: Address;
  readonly #place: ChainPlace;
  readonly #lookUpsEnd: number;
  readonly #nodes = new Map<string, ChainNode>();
  readonly #targets = new Map<string, ChainTarget>();
  #protocol: string | undefined;

  constructor(entries: Entries, service: string, place: ChainPlace) {
    this.#entries = entries;
    this.#start = { service, subset: "", datacenter: place.targetDatacenter ?? place.datacenter };
    this.#place = place;
    this.#lookUpsEnd = entries.lookUps + LOOK_UPS_MAX;
  }

  compile() {
    const { service, datacenter } = this.#start;
    const router = this.#entries.get("service-router", service);
    const start = router ? this.#router(router) : this.#splitterOrResolver(this.#start);
    const protocol = this.#protocol ?? "tcp";
    if (!isHttp(protocol) && !start.startsWith("resolver:"))
      this.#refuse(
        `has routes or splits, which the protocol ${protocol} does not permit`,
        `set Protocol = "http" in the service-defaults entry of ${service} first`,
      );
    return {
      ServiceName: service,
      Namespace: this.#entries.namespace,
      Datacenter: datacenter,
      Protocol: protocol,
      StartNode: start,
      Nodes: sortedRecord(this.#nodes),
      Targets: sortedRecord(this.#targets),
    };
  }

  #router({ Name: service, Routes: routes = [] }: EntryOf<"service-router">): string {
    const { namespace } = this.#entries;
    this.#useProtocolOf(service);
    const everythingElse = {
      Match: { HTTP: { PathPrefix: "/" } },
      Destination: { Service: service, Namespace: namespace },
    };
    const compiled = [...routes, everythingElse].map((route) => ({
      Definition: route,
      NextNode: this.#splitterOrResolver(changed(this.#start, route.Destination ?? {})),
    }));
    return this.#add({ Type: "router", Name: `${service}.${namespace}`, Routes: compiled });
  }

  #splitterOrResolver(address: Address): string {
    const splitter = address.subset === "" ? this.#entries.get("service-splitter", address.service) : undefined;
    if (!splitter) return this.#resolver(address);
    const splits = this.#splits(splitter, []);
    const balancers = splits.map((split) => this.#nodes.get(split.NextNode)?.LoadBalancer);
    // Envoy sets hash policies on the route, which all splits share, so the first split that has any decides for all.
    const hashing = balancers.find((balancer) => balancer?.HashPolicies);
    this.#countCopy(hashing);
    const name = `${address.service}.${this.#entries.namespace}`;
    return this.#add({ Type: "splitter", Name: name, Splits: splits, ...(hashing && { LoadBalancer: hashing }) });
  }

  /** Returns the splits of a splitter. A split that leads to another splitter is replaced by the splits of that one. */
  #splits({ Name: service, Splits: splits }: EntryOf<"service-splitter">, above: readonly string[]): Split[] {
    const path = [...above, service];
    if (above.includes(service)) this.#refuse(`has splitters that form a circle: ${path.join(" -> ")}`);
    if (path.length > SPLITTER_DEPTH_MAX) this.#refuse(`has more than ${SPLITTER_DEPTH_MAX} nested splitters`);
    return splits.flatMap((split) => {
      const address = changed({ ...this.#start, service }, split);
      const weight = Math.round((split.Weight ?? 0) * 100) / 100;
      const isNested = address.subset === "" && address.service !== service;
      const inner = isNested ? this.#entries.get("service-splitter", address.service) : undefined;
      if (!inner) return [this.#split(this.#resolver(address), weight, split, {})];
      return this.#splits(inner, path).map((each) =>
        this.#split(each.NextNode, Math.round(weight * (each.Weight ?? 0)) / 100, split, each.Definition ?? {}),
      );
    });
  }

  #split(node: string, weight: number, outer: HeaderChanges, inner: HeaderChanges): Split {
    const split = splitTo(node, weight, outer, inner);
    this.#countCopy(split.Definition);
    return split;
  }

  #resolver(wanted: Address): string {
    const address = this.#resolve(wanted);
    const entry = this.#entries.get("service-resolver", address.service);
    const id = this.#target(address);
    const failovers = failoversOf(address, entry).filter((each) => this.#idOf(each) !== id);
    const targets = failovers.map((each) => this.#target(this.#resolve(each)));
    const {
      Subsets: subsets,
      Redirect: redirect,
      Failover: failover,
      ConnectTimeout: timeout,
      LoadBalancer: balancer,
    } = entry ?? {};
    this.#countCopy(balancer);
    const resolver = {
      ...(!(subsets ?? redirect ?? failover ?? timeout ?? balancer) && { Default: true }),
      ConnectTimeout: timeout ?? "5s",
      Target: id,
      ...(targets.length > 0 && { Failover: { Targets: targets } }),
    };
    return this.#add({ Type: "resolver", Name: id, Resolver: resolver, ...(balancer && { LoadBalancer: balancer }) });
  }

  /** Follows redirects and default subsets until the address no longer changes. */
  #resolve(wanted: Address): Address {
    const visited = new Set<string>();
    for (let address = wanted; ; ) {
      const id = this.#idOf(address);
      if (visited.has(id)) this.#refuse(`has redirects that form a circle: ${[...visited, id].join(" -> ")}`);
      visited.add(id);
      this.#useProtocolOf(address.service);
      const entry = this.#entries.get("service-resolver", address.service);
      const redirected = changed(address, entry?.Redirect ?? {});
      if (this.#idOf(redirected) !== id) address = redirected;
      else if (address.subset === "" && entry?.DefaultSubset) address = { ...address, subset: entry.DefaultSubset };
      else return address;
    }
  }

  #target(address: Address): string {
    const { service, subset, datacenter } = address;
    const { namespace } = this.#entries;
    const definition =
      subset === "" ? {} : ownMember(this.#entries.get("service-resolver", service)?.Subsets ?? {}, subset);
    if (!definition)
      this.#refuse(
        `leads to the subset ${JSON.stringify(subset)} of ${JSON.stringify(service)}, which does not exist`,
        `the service-resolver entry of ${service} must define a subset as long as other entries use it`,
      );
    this.#countCopy(definition);
    const [id, sni] = [
      this.#idOf(address),
      serviceSni(this.#place.trustDomain, datacenter, service, subset, namespace),
    ];
    this.#targets.set(id, {
      ID: id,
      Service: service,
      ...(subset !== "" && { ServiceSubset: subset }),
      Namespace: namespace,
      Datacenter: datacenter,
      MeshGateway: datacenter === this.#place.datacenter ? {} : this.#gatewayOf(service),
      Subset: definition,
      SNI: sni,
      Name: sni,
    });
    return id;
  }

  #gatewayOf(service: string): NonNullable<ChainTarget["MeshGateway"]> {
    const own = this.#entries.get("service-defaults", service)?.MeshGateway;
    return own ?? this.#entries.get("proxy-defaults", "global")?.MeshGateway ?? {};
  }

  #countCopy(part: object | undefined): void {
    this.#entries.countCopy(part);
    this.#checkSize();
  }

  #checkSize(): void {
    if (this.#entries.lookUps > this.#lookUpsEnd)
      this.#refuse("is too large", "use fewer routes, splits, failovers or changes of headers");
  }

  #useProtocolOf(service: string): void {
    this.#checkSize();
    const protocol = this.#entries.protocolOf(service);
    this.#protocol ??= protocol;
    if (protocol !== this.#protocol)
      this.#refuse(
        `uses the protocol ${this.#protocol}, but leads to ${JSON.stringify(service)}, which uses ${protocol}`,
        "give the services the same Protocol in their service-defaults entries",
      );
  }

  #add(node: ChainNode): string {
    const key = `${node.Type}:${node.Name}`;
    this.#nodes.set(key, node);
    return key;
  }

  #idOf({ service, subset, datacenter }: Address): string {
    return `${subset === "" ? "" : `${subset}.`}${service}.${this.#entries.namespace}.${datacenter}`;
  }

  #refuse(problem: string, hint?: string): never {
    const message = `the discovery chain of ${JSON.stringify(this.#start.service)} ${problem}`;
    throw new FailureError(failure("bad_request", message, { hint }));
  }
}

/** Applies the fields of a route, split, redirect or failover. A subset does not carry over to another service. */
function changed(address: Address, change: AddressChange): Address {
  const service = change.Service ?? address.service;
  const subset = change.ServiceSubset ?? (service === address.service ? address.subset : "");
  return { service, subset, datacenter: change.Datacenter ?? address.datacenter };
}

function failoversOf(address: Address, entry: EntryOf<"service-resolver"> | undefined): Address[] {
  const all = entry?.Failover ?? {};
  const failover = ownMember(all, address.subset) ?? ownMember(all, "*");
  if (!failover) return [];
  const inDatacenters = failover.Datacenters?.map((datacenter) => ({ ...failover, Datacenter: datacenter }));
  return (failover.Targets ?? inDatacenters ?? [failover]).map((change) => changed(address, change));
}

function splitTo(node: string, weight: number, outer: HeaderChanges, inner: HeaderChanges): Split {
  const request = joined(outer.RequestHeaders, inner.RequestHeaders);
  const response = joined(outer.ResponseHeaders, inner.ResponseHeaders);
  const definition = { ...(request && { RequestHeaders: request }), ...(response && { ResponseHeaders: response }) };
  return {
    ...((request ?? response) && { Definition: definition }),
    ...(weight > 0 && { Weight: weight }),
    NextNode: node,
  };
}

type Modifiers = HeaderModifiers | null | undefined;

function joined(outer: Modifiers, inner: Modifiers): Modifiers {
  if (!outer || !inner) return outer ?? inner;
  const removed = [...(outer.Remove ?? []), ...(inner.Remove ?? [])];
  return { Add: { ...outer.Add, ...inner.Add }, Set: { ...outer.Set, ...inner.Set }, Remove: removed };
}

/** Sorts the members by key, as Consul's JSON does, because Envoy's resources are generated in this order. */
function sortedRecord<T>(members: ReadonlyMap<string, T>): Record<string, T> {
  return Object.fromEntries([...members].toSorted(([left], [right]) => (left < right ? -1 : 1)));
}
