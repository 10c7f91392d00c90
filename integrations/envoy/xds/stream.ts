import type { EncodedResource } from "../encode.ts";
import type { ResourceKind } from "../resources/common.ts";
import { type Refusal, Subscription } from "./subscription.ts";

/** The resources of a proxy, by type and name. */
export type ResourceSet = Readonly<Record<ResourceKind, ReadonlyMap<string, EncodedResource>>>;

/** A request of the delta protocol, with the parts that matter here. */
export interface StreamRequest {
  readonly kind: ResourceKind;
  readonly subscribe: readonly string[];
  readonly unsubscribe: readonly string[];
  /** The versions that the client kept from an earlier stream. They are sent with the first request for a type. */
  readonly known: Readonly<Record<string, string>>;
  readonly nonce: string;
  /** The reason why the client refused the response with this nonce. */
  readonly refusal: string | undefined;
}

/** A response with new or changed resources, and with the names of removed ones. */
export interface StreamResponse {
  readonly kind: ResourceKind;
  readonly nonce: string;
  readonly resources: readonly EncodedResource[];
  readonly removed: readonly string[];
}

export interface KindStatus {
  /** The number of responses on this stream that Envoy accepted. */
  readonly acknowledged: number;
  /** Whether Envoy uses any resource of this kind, even if it got it on an earlier stream. */
  readonly isHeld: boolean;
  readonly isCurrent: boolean;
  readonly refused: ReadonlyMap<string, Refusal>;
}

const kinds: readonly ResourceKind[] = ["cluster", "endpoint", "secret", "listener", "route"];
const WILDCARD = "*";
const none: readonly never[] = [];

/**
 * One ADS stream of the delta protocol: requests and new resource sets go in, responses come out. Envoy must never use
 * a resource before the ones that it refers to have arrived. Therefore new clusters and their endpoints are sent first,
 * then listeners and routes, and removals last. Each step waits until Envoy has answered the one before.
 */
export class DeltaStream {
  readonly #subscriptions: Readonly<Record<ResourceKind, Subscription>> = {
    cluster: new Subscription("cluster"),
    endpoint: new Subscription("endpoint"),
    secret: new Subscription("secret"),
    listener: new Subscription("listener"),
    route: new Subscription("route"),
  };
  readonly #inOrder = kinds.map((kind) => this.#of(kind));
  #resources: ResourceSet | undefined;
  #nonce = 0;

  /** Replaces the resources. Nothing is sent before the first call. */
  update(resources: ResourceSet): StreamResponse[] {
    for (const subscription of this.#inOrder) subscription.set(resources[subscription.kind]);
    this.#resources = resources;
    return this.#next();
  }

  request(request: StreamRequest): StreamResponse[] {
    const subscription = this.#of(request.kind);
    this.#subscribe(subscription, request);
    if (request.nonce !== "" && subscription.inFlight?.nonce === request.nonce) {
      if (request.refusal === undefined) subscription.accept();
      else subscription.refuse(request.refusal);
    }
    return this.#next();
  }

  status(kind: ResourceKind): KindStatus {
    const subscription = this.#of(kind);
    const isCurrent =
      subscription.isOpen &&
      subscription.inFlight === undefined &&
      subscription.missing().length === 0 &&
      subscription.refused.size === 0;
    const { acknowledged, has, refused } = subscription;
    return { acknowledged, isHeld: has.size > 0, isCurrent, refused };
  }

  /** Returns the version of a resource that Envoy has accepted. */
  acceptedVersion(kind: ResourceKind, name: string): string | undefined {
    return this.#of(kind).has.get(name);
  }

  namedBytes(): number {
    return this.#inOrder.reduce((sum, subscription) => sum + subscription.namedBytes(), 0);
  }

  #of(kind: ResourceKind): Subscription {
    return this.#subscriptions[kind];
  }

  #subscribe(subscription: Subscription, { subscribe, unsubscribe, known }: StreamRequest): void {
    // If the first request names no resources, the client wants all of them. This is the older form of the wildcard `*`
    // in the protocol.
    if (!subscription.isOpen && subscribe.length === 0) subscription.setWildcard(true);
    if (!subscription.isOpen) subscription.keep(known);
    subscription.isOpen = true;
    for (const name of subscribe) {
      if (name === WILDCARD) subscription.setWildcard(true);
      else subscription.subscribe(name, Object.hasOwn(known, name));
    }
    for (const name of unsubscribe) {
      if (name === WILDCARD) subscription.setWildcard(false);
      else subscription.unsubscribe(name);
    }
  }

  #next(): StreamResponse[] {
    if (!this.#resources) return [];
    const responses: StreamResponse[] = [];
    for (const subscription of this.#inOrder) {
      const response = subscription.mayHaveNews ? this.#nextOf(subscription, this.#resources) : undefined;
      if (response) responses.push(response);
    }
    return responses;
  }

  #nextOf(subscription: Subscription, set: ResourceSet): StreamResponse | undefined {
    const { kind } = subscription;
    const resources = this.#mayAdd(kind) ? this.#additions(subscription, set[kind]) : none;
    const removed = this.#removals(subscription);
    if (resources.length === 0 && removed.length === 0) return undefined;
    const nonce = (++this.#nonce).toString(16);
    subscription.inFlight = { nonce, sent: resources, removed };
    for (const name of removed) subscription.owedRemovals.delete(name);
    for (const { name } of resources) this.#resendChildren(kind, name);
    return { kind, nonce, resources, removed };
  }

  #additions(subscription: Subscription, resources: ReadonlyMap<string, EncodedResource>): readonly EncodedResource[] {
    for (let name = subscription.alone.shift(); name !== undefined; name = subscription.alone.shift()) {
      const resource = resources.get(name);
      if (resource && subscription.has.get(name) !== resource.version) return [resource];
    }
    const missing = subscription.missing();
    if (subscription.owedRemovals.size > 0) for (const { name } of missing) subscription.owedRemovals.delete(name);
    return missing;
  }

  #removals(subscription: Subscription): readonly string[] {
    const superfluous = subscription.superfluous();
    return superfluous.length > 0 && this.#mayRemove(subscription.kind) ? superfluous : none;
  }

  /**
   * Whether additions may be sent. Listeners and routes wait until Envoy has accepted the clusters that they refer to,
   * and the clusters' endpoints.
   */
  #mayAdd(kind: ResourceKind): boolean {
    if (kind !== "listener" && kind !== "route") return true;
    return this.#isSettled("cluster") && this.#isSettled("endpoint");
  }

  /**
   * Whether removals may be sent. Everything except listeners is removed only after Envoy has accepted the listeners
   * and routes that no longer refer to it.
   */
  #mayRemove(kind: ResourceKind): boolean {
    if (kind === "listener") return true;
    return this.#isSettled("listener") && this.#isSettled("route");
  }

  #isSettled(kind: ResourceKind): boolean {
    const subscription = this.#of(kind);
    if (!subscription.isOpen) return true;
    return subscription.inFlight === undefined && subscription.missing().length === 0;
  }

  /**
   * Sends the endpoints of a replaced cluster and the routes of a replaced listener again. Envoy waits for them before
   * it uses the replacement, even if they have not changed: https://github.com/envoyproxy/envoy/issues/13009
   */
  #resendChildren(kind: ResourceKind, name: string): void {
    if (kind === "cluster") this.#of("endpoint").forget(name);
    if (kind === "listener") this.#of("route").forget(name.split(":", 1)[0] as string);
  }
}
