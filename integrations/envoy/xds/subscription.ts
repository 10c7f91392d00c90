import type { EncodedResource } from "../encode.ts";
import type { ResourceKind } from "../resources/common.ts";
import { bytesOfNames } from "./allowance.ts";
import { changedNames } from "./changed-names.ts";

/** A response that Envoy has not answered yet. */
export interface InFlight {
  readonly nonce: string;
  readonly sent: readonly EncodedResource[];
  readonly removed: readonly string[];
}

/** A refused version of a resource. It is not sent again until the content of the resource changes. */
export interface Refusal {
  readonly version: string;
  readonly reason: string;
}

const none: readonly never[] = [];

/**
 * The state of one resource type on one stream: what Envoy asked for, what it has, what is being sent, and what it
 * refused.
 */
export class Subscription {
  readonly kind: ResourceKind;
  /** Whether the client wants all resources of the type. */
  isWildcard = false;
  isOpen = false;
  readonly names = new Set<string>();
  /** The versions that Envoy has, by resource name. */
  readonly has = new Map<string, string>();
  readonly refused = new Map<string, Refusal>();
  /** Resources that the client asked for but that do not exist. The client is told once that they are removed. */
  readonly owedRemovals = new Set<string>();
  /**
   * Resources to be sent one by one. After Envoy refuses a response with several resources, sending them separately
   * reveals which one is at fault.
   */
  readonly alone: string[] = [];
  inFlight: InFlight | undefined;
  acknowledged = 0;
  /** The resources that Envoy should have, as last set. */
  #resources: ReadonlyMap<string, EncodedResource> = new Map();
  /**
   * The names whose state may have changed. Only these are compared, so that the cost depends on the size of the change
   * and not of the set. Without such names, which is the usual state, there is no set that would have to be read.
   */
  #touched: Set<string> | undefined;

  constructor(kind: ResourceKind) {
    this.kind = kind;
  }

  /** Whether a response may be due. */
  get mayHaveNews(): boolean {
    return this.isOpen && !this.inFlight && (this.#touched !== undefined || this.alone.length > 0);
  }

  /** Measures all names that are remembered, whether or not such resources exist. */
  namedBytes(): number {
    return bytesOfNames(new Set([...this.names, ...this.has.keys(), ...this.owedRemovals, ...(this.#touched ?? none)]));
  }

  wants(name: string): boolean {
    return this.isWildcard || this.names.has(name);
  }

  /** Replaces the resources. Before the client has asked for anything, differences do not matter. */
  set(resources: ReadonlyMap<string, EncodedResource>): void {
    const before = this.#resources;
    this.#resources = resources;
    if (!this.isOpen || before === resources) return;
    for (const name of changedNames(before, resources)) {
      this.#touch(name);
      // The refused content has been replaced, so the refusal no longer matters.
      this.refused.delete(name);
    }
  }

  /**
   * Handles a request for a resource. The resource is sent even if it was sent before, unless the client says that it
   * has the current version.
   */
  subscribe(asked: string, isKnown: boolean): void {
    // Use the name from the resource set, so that thousands of streams share one string instead of each keeping its
    // own.
    const name = this.#resources.get(asked)?.name ?? asked;
    this.names.add(name);
    if (!isKnown) this.has.delete(name);
    this.owedRemovals.add(name);
    this.#touch(name);
  }

  unsubscribe(name: string): void {
    this.names.delete(name);
    if (!this.wants(name)) this.has.delete(name);
    this.#touch(name);
  }

  setWildcard(isWildcard: boolean): void {
    this.isWildcard = isWildcard;
    for (const name of this.#resources.keys()) this.#touch(name);
  }

  /** Records the versions that the client kept from an earlier stream. */
  keep(known: Readonly<Record<string, string>>): void {
    for (const [name, version] of Object.entries(known)) {
      this.has.set(name, version);
      this.#touch(name);
    }
  }

  /** Marks a resource to be sent again. */
  forget(name: string): void {
    this.has.delete(name);
    this.#touch(name);
  }

  #touch(name: string): void {
    (this.#touched ??= new Set()).add(name);
  }

  #untouch(name: string): void {
    if (this.#touched?.size === 1 && this.#touched.has(name)) this.#touched = undefined;
    else this.#touched?.delete(name);
  }

  /** Returns the resources that Envoy should have but does not, except for versions that it refused. */
  missing(): readonly EncodedResource[] {
    if (!this.#touched) return none;
    const missing: EncodedResource[] = [];
    for (const name of this.#touched) {
      const resource = this.#resources.get(name);
      if (resource && this.#isMissing(resource)) missing.push(resource);
      else if (resource || !this.#isSuperfluous(name)) this.#untouch(name);
    }
    return missing;
  }

  /**
   * Returns the names of resources that Envoy has but should not have, and of those that it asked for although they do
   * not exist.
   */
  superfluous(): readonly string[] {
    if (!this.#touched) return none;
    return [...this.#touched].filter((name) => this.#isSuperfluous(name));
  }

  #isMissing({ name, version }: EncodedResource): boolean {
    const isKnown = this.has.get(name) === version || this.refused.get(name)?.version === version;
    return this.wants(name) && !isKnown;
  }

  #isSuperfluous(name: string): boolean {
    return !this.#resources.has(name) && (this.has.has(name) || this.owedRemovals.has(name));
  }

  accept(): void {
    if (!this.inFlight) return;
    for (const resource of this.inFlight.sent) this.#accepted(resource);
    for (const name of this.inFlight.removed) this.#removed(name);
    this.inFlight = undefined;
    this.acknowledged++;
  }

  /**
   * Handles a refused response. If it contained one resource, that resource is refused. If it contained several, each
   * is sent again on its own to find out which one Envoy refuses.
   */
  refuse(reason: string): void {
    if (!this.inFlight) return;
    const { sent, removed } = this.inFlight;
    for (const name of removed) this.#removed(name);
    if (sent.length > 1) this.alone.push(...sent.map(({ name }) => name));
    else for (const resource of sent) this.#refused(resource, reason);
    this.inFlight = undefined;
  }

  #accepted(resource: EncodedResource): void {
    const { name, version } = resource;
    this.has.set(name, version);
    if (this.refused.size > 0) this.refused.delete(name);
    // If the resource has changed in the meantime, its new version or its removal must still be sent.
    if (this.#resources.get(name)?.version === version) this.#untouch(name);
    else this.#touch(name);
  }

  /** Records a refusal, unless the resource has changed in the meantime. */
  #refused({ name, version }: EncodedResource, reason: string): void {
    if (this.#resources.get(name)?.version === version) this.refused.set(name, { version, reason });
  }

  #removed(name: string): void {
    this.has.delete(name);
    this.refused.delete(name);
    this.owedRemovals.delete(name);
    this.#touch(name);
  }
}
