import type { ChainTarget, DiscoveryChain, HealthRow } from "#core/mesh";
import {
  type BlockingQuery,
  chainQuery,
  instancesQuery,
  parseChain,
  prefixQuery,
  targetQuery,
} from "#integrations/consul";
import { gatewayDatacenter, type Mirror, throughGateways } from "#integrations/envoy";
import { MIRROR_ROOT, parseMirrors } from "#mesh/local";
import { type Called, chainKey, type Chains, withGatewayMode } from "#mesh/source";
import type { WatchSet } from "./watch-set.ts";

/**
 * Watches the discovery chains of the services that a proxy calls, the instances of the chains' targets, and the mesh
 * gateways on the way to them.
 */
export class ChainWatches implements Chains {
  readonly #set: WatchSet;
  readonly #datacenter: string;
  readonly #gatewayService: string;
  readonly #chains = new Map<string, DiscoveryChain>();
  readonly #instances = new Map<string, readonly HealthRow[]>();
  readonly #gateways = new Map<string, readonly HealthRow[]>();
  #called: ReadonlyMap<string, Called> = new Map();
  #mirrors: ReadonlyMap<string, Mirror> = new Map();

  constructor(set: WatchSet, options: { readonly datacenter: string; readonly gatewayService: string }) {
    this.#set = set;
    this.#datacenter = options.datacenter;
    this.#gatewayService = options.gatewayService;
  }

  /** Sets the services that the proxy calls, and starts or stops watches to match. */
  follow(called: readonly Called[]): void {
    this.#called = new Map(called.map((each) => [chainKey(each), each]));
    for (const [key, each] of this.#called)
      this.#set.watch(`chain ${key}`, chainQuery(each.service, each.datacenter), (text) => {
        if (text === undefined) return;
        this.#chains.set(key, withGatewayMode(parseChain(text), this.#called.get(key)?.meshGateway));
        this.#watchTargets();
      });
    const wanted = new Set([...this.#called.keys()].map((key) => `chain ${key}`));
    for (const name of this.#set.keepOnly("chain ", wanted)) this.#chains.delete(name.slice("chain ".length));
    this.#watchTargets();
    if (called.length > 0) this.#watchMirrors();
  }

  /**
   * Whether all data has arrived. Envoy must not get a route to a new target before the target's instances are known,
   * or it would answer requests on that route with status 503.
   */
  isComplete(): boolean {
    return [...this.#called.keys()].every((key) => {
      const chain = this.#chains.get(key);
      if (!chain) return false;
      return Object.values(chain.Targets).every((target) => {
        const datacenter = this.#gatewayOf(target);
        const isReached = datacenter === undefined || this.#gateways.has(datacenter);
        return isReached && this.#instances.has(targetKey(key, target));
      });
    });
  }

  chain(key: string): DiscoveryChain | undefined {
    return this.#chains.get(key);
  }

  /**
   * Returns which share of the requests to a service is mirrored, and to which subset. Only services of this datacenter
   * can be mirrored.
   */
  mirror(key: string): Mirror | undefined {
    return this.#mirrors.get(key);
  }

  /** The instances of each target of a chain, by the target's ID. */
  instances(key: string): ReadonlyMap<string, readonly HealthRow[]> {
    const targets = Object.values(this.#chains.get(key)?.Targets ?? {});
    return new Map(targets.map((target) => [target.ID, this.#instances.get(targetKey(key, target)) ?? []]));
  }

  get gateways(): ReadonlyMap<string, readonly HealthRow[]> {
    return this.#gateways;
  }

  #gatewayOf(target: ChainTarget): string | undefined {
    return throughGateways(target, this.#datacenter) ? gatewayDatacenter(target, this.#datacenter) : undefined;
  }

  /**
   * Watches the settings for mirrored requests. The watch is optional: a proxy whose token may not read these keys
   * simply mirrors nothing.
   */
  #watchMirrors(): void {
    const take = (text: string | undefined): void => {
      this.#mirrors = text === undefined ? new Map() : parseMirrors(text);
    };
    this.#set.watch("mirrors", prefixQuery(MIRROR_ROOT), take, { isOptional: true });
  }

  /**
   * Keeps one watch for each target and for each datacenter whose gateways are needed, and stops the watches that are
   * no longer needed.
   */
  #watchTargets(): void {
    const targets = new Map<string, ChainTarget>();
    for (const key of this.#called.keys())
      for (const target of Object.values(this.#chains.get(key)?.Targets ?? {}))
        targets.set(targetKey(key, target), target);
    for (const name of this.#set.keepOnly("target ", targets)) this.#instances.delete(name);
    for (const [name, target] of targets)
      this.#watchIn(target.Datacenter, name, targetQuery(target), (rows) => this.#instances.set(name, rows));
    this.#watchGateways([...targets.values()].flatMap((target) => this.#gatewayOf(target) ?? []));
  }

  #watchGateways(datacenters: readonly string[]): void {
    const wanted = new Map(datacenters.map((datacenter) => [`gateways ${datacenter}`, datacenter]));
    for (const name of this.#set.keepOnly("gateways ", wanted)) this.#gateways.delete(name.slice("gateways ".length));
    for (const [name, datacenter] of wanted)
      this.#watchIn(datacenter, name, instancesQuery(this.#gatewayService, datacenter), (rows) =>
        this.#gateways.set(datacenter, rows),
      );
  }

  #watchIn(datacenter: string, name: string, query: BlockingQuery, take: (rows: readonly HealthRow[]) => void): void {
    if (datacenter === this.#datacenter) this.#set.watchInstances(name, query, take);
    else this.#set.watchRemoteInstances(name, query, take);
  }
}

function targetKey(chain: string, target: ChainTarget): string {
  return `target ${chain} ${target.ID}`;
}
