import type { Intention } from "#core/mesh";
import {
  type AgentService,
  type CaRoots,
  type ConfigEntry,
  entryQuery,
  intentionsQuery,
  type Leaf,
  leafQuery,
  needsPermissions,
  parseIntentions,
  parseLeaf,
  serviceQuery,
  type Watches,
  withPermissions,
} from "#integrations/consul";
import type { RoleObserver } from "#mesh/source";
import { type Called, ChainWatches } from "./chain-watches.ts";
import { WatchSet } from "./watch-set.ts";

/** The Consul data from which a sidecar's configuration is built. */
export interface ProxyFacts {
  /** The service instance that the sidecar belongs to, or null if it is not registered. */
  readonly parent: AgentService | null;
  readonly roots: CaRoots;
  readonly leaf: Leaf;
  readonly intentions: readonly Intention[];
  /** The policy for calls that no intention matches, or undefined if Consul's answers do not contain it. */
  readonly defaultPolicy: string | undefined;
  readonly proxyDefaults: ConfigEntry | null;
  readonly serviceDefaults: ConfigEntry | null;
  readonly chains: ChainWatches;
}

export interface SourceObserver extends Pick<RoleObserver, "degraded" | "recovered"> {
  /** Called when all data has arrived, and again after each change. */
  changed(facts: ProxyFacts): void;
}

export interface SourceOptions {
  readonly serviceId: string;
  readonly service: string;
  readonly upstreams: readonly Called[];
  readonly datacenter: string;
  /** The service name under which mesh gateways are registered in all datacenters. */
  readonly gatewayService: string;
}

/**
 * Watches the Consul data from which a sidecar's configuration is built. The observer is notified when the data is
 * complete, and after each change.
 */
export class ProxySource implements Disposable {
  readonly #service: string;
  readonly #set: WatchSet;
  readonly #chains: ChainWatches;
  #parent: AgentService | null | undefined;
  #roots: CaRoots | undefined;
  #leaf: Leaf | undefined;
  #intentions: readonly Intention[] | undefined;
  #defaultPolicy: string | undefined;
  /**
   * The service's intentions entry. It is undefined while Consul has not answered yet, and null if there is none or it
   * is not needed.
   */
  #permissions: ConfigEntry | null | undefined = null;
  #proxyDefaults: ConfigEntry | null | undefined;
  #serviceDefaults: ConfigEntry | null | undefined;

  constructor(watches: Watches, options: SourceOptions, observer: SourceObserver) {
    this.#service = options.service;
    this.#set = new WatchSet(watches, observer, () => {
      const facts = this.#facts();
      if (facts) observer.changed(facts);
    });
    this.#chains = new ChainWatches(this.#set, options);
    this.#watchOwn(options);
    this.#chains.follow(options.upstreams);
  }

  [Symbol.dispose](): void {
    this.#set[Symbol.dispose]();
  }

  #watchOwn({ serviceId, service }: SourceOptions): void {
    this.#set.watchService("parent", serviceQuery(serviceId), (text) => {
      this.#parent = text === undefined ? null : (JSON.parse(text) as AgentService);
    });
    this.#set.watchRoots((roots) => (this.#roots = roots));
    this.#set.watch("leaf", leafQuery(service), (text) => {
      this.#leaf = text === undefined ? undefined : parseLeaf(text);
    });
    this.#set.watch("intentions", intentionsQuery(service), (text, { defaultPolicy }) => {
      this.#intentions = text === undefined ? [] : parseIntentions(text, service);
      this.#defaultPolicy = defaultPolicy;
      if (needsPermissions(this.#intentions)) this.#watchPermissions();
    });
    this.#set.watch("proxy-defaults", entryQuery("proxy-defaults", "global"), (text) => {
      this.#proxyDefaults = entryOf(text);
    });
    this.#set.watch("service-defaults", entryQuery("service-defaults", service), (text) => {
      this.#serviceDefaults = entryOf(text);
    });
  }

  #watchPermissions(): void {
    if (this.#set.has("permissions")) return;
    this.#permissions = undefined;
    this.#set.watch("permissions", entryQuery("service-intentions", this.#service), (text) => {
      this.#permissions = entryOf(text);
    });
  }

  #facts(): ProxyFacts | undefined {
    if (this.#parent === undefined || this.#roots === undefined || this.#leaf === undefined) return undefined;
    if (this.#intentions === undefined || this.#permissions === undefined) return undefined;
    if (this.#proxyDefaults === undefined) return undefined;
    if (this.#serviceDefaults === undefined || !this.#chains.isComplete()) return undefined;
    return {
      parent: this.#parent,
      roots: this.#roots,
      leaf: this.#leaf,
      intentions: withPermissions(this.#intentions, this.#permissions),
      defaultPolicy: this.#defaultPolicy,
      proxyDefaults: this.#proxyDefaults,
      serviceDefaults: this.#serviceDefaults,
      chains: this.#chains,
    };
  }
}

function entryOf(text: string | undefined): ConfigEntry | null {
  return text === undefined ? null : (JSON.parse(text) as ConfigEntry);
}
