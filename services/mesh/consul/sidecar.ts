import type { Intention, SidecarDefinition } from "#core/mesh";
import {
  type CaRoots,
  type ConfigEntry,
  entryQuery,
  intentionsQuery,
  type Leaf,
  leafQuery,
  needsPermissions,
  parseIntentions,
  parseLeaf,
  withPermissions,
} from "#integrations/consul";
import type { SourceObserver } from "#mesh/source";
import { ChainWatches } from "./chain-watches.ts";
import { type ProxyFacts, snapshotOf } from "./snapshot.ts";
import { type ConsulView, WatchSet } from "./watch-set.ts";

/**
 * Watches the Consul data from which a sidecar's configuration is built. The observer is notified when the data is
 * complete, and after each change.
 */
export class SidecarSource implements Disposable {
  readonly #service: string;
  readonly #set: WatchSet;
  readonly #chains: ChainWatches;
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

  constructor(consul: ConsulView, proxy: SidecarDefinition, observer: SourceObserver) {
    this.#service = proxy.service;
    this.#set = new WatchSet(consul.watches, observer, () => {
      const facts = this.#facts();
      if (facts) observer.changed({ kind: "connect-proxy", ...snapshotOf(proxy, facts, consul) });
    });
    this.#chains = new ChainWatches(this.#set, { datacenter: consul.datacenter, gatewayService: proxy.gatewayService });
    this.#watchOwn(proxy.service);
    this.#chains.follow(proxy.upstreams);
  }

  [Symbol.dispose](): void {
    this.#set[Symbol.dispose]();
  }

  #watchOwn(service: string): void {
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
    if (this.#roots === undefined || this.#leaf === undefined) return undefined;
    if (this.#intentions === undefined || this.#permissions === undefined) return undefined;
    if (this.#proxyDefaults === undefined) return undefined;
    if (this.#serviceDefaults === undefined || !this.#chains.isComplete()) return undefined;
    return {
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
