import type { Intention, SidecarDefinition } from "#core/mesh";
import {
  type CaRoots,
  callerIntentionsQuery,
  catalogQuery,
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
import { allowedDestinations, type ProxyFacts, snapshotOf, type SourceObserver } from "#mesh/source";
import { ChainWatches } from "./chain-watches.ts";
import { type ConsulView, WatchSet } from "./watch-set.ts";

/**
 * Watches the Consul data from which a sidecar's configuration is built. The observer is notified when the data is
 * complete, and after each change.
 */
export class SidecarSource implements Disposable {
  readonly #service: string;
  readonly #set: WatchSet;
  readonly #chains: ChainWatches;
  /** The services that a transparent proxy may call. It is undefined while Consul has not answered yet. */
  #destinations: readonly string[] | undefined = [];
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
    if (proxy.outboundPort !== undefined) this.#watchDestinations(proxy, consul);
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

  #watchDestinations({ service, upstreams }: SidecarDefinition, consul: ConsulView): void {
    this.#destinations = undefined;
    let members: readonly string[] | undefined;
    let intentions: readonly Intention[] | undefined;
    let { defaultAllow } = consul;
    const follow = (): void => {
      if (!members || !intentions) return;
      this.#destinations = allowedDestinations(intentions, members, defaultAllow);
      this.#chains.follow([
        ...this.#destinations.map((name) => ({ service: name, datacenter: undefined })),
        ...upstreams,
      ]);
    };
    this.#set.watch("catalog", catalogQuery, (text) => {
      const names = Object.keys(JSON.parse(text ?? "{}") as object);
      members = names.flatMap((name) => /^(.+)-sidecar-proxy$/.exec(name)?.[1] ?? []);
      follow();
    });
    this.#set.watch("caller intentions", callerIntentionsQuery(service), (text, { defaultPolicy }) => {
      intentions = text === undefined ? [] : parseIntentions(text, service);
      if (defaultPolicy !== undefined) defaultAllow = defaultPolicy !== "deny";
      follow();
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
    if (this.#proxyDefaults === undefined || this.#destinations === undefined) return undefined;
    if (this.#serviceDefaults === undefined || !this.#chains.isComplete()) return undefined;
    return {
      roots: this.#roots,
      leaf: this.#leaf,
      intentions: withPermissions(this.#intentions, this.#permissions),
      defaultPolicy: this.#defaultPolicy,
      proxyDefaults: this.#proxyDefaults,
      serviceDefaults: this.#serviceDefaults,
      chains: this.#chains,
      destinations: this.#destinations,
    };
  }
}

function entryOf(text: string | undefined): ConfigEntry | null {
  return text === undefined ? null : (JSON.parse(text) as ConfigEntry);
}
