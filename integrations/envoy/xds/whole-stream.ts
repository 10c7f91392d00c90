import { createHash } from "node:crypto";
import type { EncodedResource } from "../encode.ts";
import type { ResourceKind } from "../resources/common.ts";
import { bytesOfNames } from "./allowance.ts";
import type { KindStatus, ResourceSet } from "./stream.ts";

/** A request of the state-of-the-world protocol, which always contains the complete list of names. */
export interface WholeRequest {
  readonly kind: ResourceKind;
  readonly names: readonly string[];
  /** The version that the client has, which may come from an earlier stream. */
  readonly version: string;
  readonly nonce: string;
  readonly refusal: string | undefined;
}

/** A response with all resources of a type that the client asked for. */
export interface WholeResponse {
  readonly kind: ResourceKind;
  readonly version: string;
  readonly nonce: string;
  readonly resources: readonly EncodedResource[];
}

interface TypeState {
  names: ReadonlySet<string>;
  isWildcard: boolean;
  isOpen: boolean;
  inFlight: { readonly nonce: string; readonly version: string } | undefined;
  /** The version of each resource in the latest response. */
  sent: ReadonlyMap<string, string>;
  /** Whether the resources must be sent again although they have not changed. */
  isOwed: boolean;
  acceptedVersion: string;
  refusedVersion: string;
  reason: string;
  acknowledged: number;
}

const kinds: readonly ResourceKind[] = ["cluster", "endpoint", "secret", "listener", "route"];
const VERSION_CHARACTERS = 16;

/**
 * One ADS stream of the state-of-the-world protocol. It sends resources in the same order as `DeltaStream`. In this
 * protocol a resource is removed by leaving it out. Therefore old clusters stay in the responses until Envoy has
 * accepted listeners and routes that do not use them.
 */
export class WholeStream {
  readonly #states = new Map<ResourceKind, TypeState>(kinds.map((kind) => [kind, blank()]));
  #resources: ResourceSet | undefined;
  #retained: ReadonlyMap<string, EncodedResource> = new Map();
  #nonce = 0;

  update(resources: ResourceSet): WholeResponse[] {
    if (this.#resources) this.#retained = new Map([...this.#retained, ...this.#resources.cluster]);
    this.#resources = resources;
    return this.#next();
  }

  request(request: WholeRequest): WholeResponse[] {
    const state = this.#of(request.kind);
    const isAnswer = request.nonce !== "" && state.inFlight?.nonce === request.nonce;
    // A request that answers an older response is outdated. The client will answer the latest response as well.
    if (request.nonce !== "" && !isAnswer && state.inFlight) return [];
    if (!state.isOpen) {
      state.isWildcard = request.names.length === 0;
      state.acceptedVersion = request.version;
      state.isOpen = true;
    } else if (request.names.length > 0) state.isWildcard = false;
    if (isAnswer) this.#answered(state, request.refusal);
    const names = new Set(request.names);
    if (!equal(names, state.names)) state.names = names;
    return this.#next();
  }

  /** Returns the state of a type. In this protocol, versions and refusals apply to all resources of a type together. */
  status(kind: ResourceKind): KindStatus {
    const { isOpen, inFlight, refusedVersion: version, reason, acknowledged, acceptedVersion } = this.#of(kind);
    const refused = new Map(version === "" ? [] : [["*", { version, reason }]]);
    const isCurrent = isOpen && inFlight === undefined && version === "";
    return { acknowledged, isHeld: acceptedVersion !== "", isCurrent, refused };
  }

  namedBytes(): number {
    return kinds.reduce((sum, kind) => sum + bytesOfNames(this.#of(kind).names), 0);
  }

  #of(kind: ResourceKind): TypeState {
    return this.#states.get(kind) as TypeState;
  }

  #answered(state: TypeState, refusal: string | undefined): void {
    const version = state.inFlight?.version ?? "";
    state.inFlight = undefined;
    if (refusal === undefined) {
      state.acceptedVersion = version;
      state.refusedVersion = "";
      state.acknowledged++;
    } else {
      state.refusedVersion = version;
      state.reason = refusal;
    }
  }

  #next(): WholeResponse[] {
    const set = this.#resources;
    if (!set) return [];
    const responses = this.#pass(set);
    if (responses.length > 0 || this.#retained.size === 0) return responses;
    if (!this.#isSettled("listener", set) || !this.#isSettled("route", set)) return responses;
    this.#retained = new Map();
    return this.#pass(set);
  }

  #pass(set: ResourceSet): WholeResponse[] {
    return kinds.flatMap((kind) => this.#nextOf(kind, set) ?? []);
  }

  #nextOf(kind: ResourceKind, set: ResourceSet): WholeResponse | undefined {
    const state = this.#of(kind);
    if (!state.isOpen || state.inFlight || !this.#mayGo(kind, set)) return undefined;
    const resources = this.#visible(kind, set);
    // A refusal no longer matters once the client wants none of the resources.
    if (resources.length === 0 && !state.isWildcard) state.refusedVersion = "";
    if (!isDue(state, resources)) return undefined;
    if (resources.some(({ name, version }) => state.sent.get(name) !== version)) this.#resendChildren(kind);
    state.sent = new Map(resources.map(({ name, version }) => [name, version]));
    state.isOwed = false;
    state.inFlight = { nonce: (++this.#nonce).toString(16), version: versionOf(resources) };
    return { kind, ...state.inFlight, resources };
  }

  /**
   * Marks the endpoints or the routes to be sent again. Envoy uses a changed cluster only after it has received the
   * endpoints again, and a changed listener only after it has received the routes:
   * https://www.envoyproxy.io/docs/envoy/latest/api-docs/xds_protocol#resource-warming
   */
  #resendChildren(kind: ResourceKind): void {
    if (kind === "cluster") this.#of("endpoint").isOwed = true;
    if (kind === "listener") this.#of("route").isOwed = true;
  }

  #mayGo(kind: ResourceKind, set: ResourceSet): boolean {
    if (kind !== "listener" && kind !== "route") return true;
    return this.#isSettled("cluster", set) && this.#isSettled("endpoint", set);
  }

  #isSettled(kind: ResourceKind, set: ResourceSet): boolean {
    const state = this.#of(kind);
    if (!state.isOpen) return true;
    return state.inFlight === undefined && !isDue(state, this.#visible(kind, set));
  }

  #visible(kind: ResourceKind, set: ResourceSet): EncodedResource[] {
    const all = kind === "cluster" ? new Map([...this.#retained, ...set.cluster]) : set[kind];
    const { isWildcard, names } = this.#of(kind);
    return [...all.values()].filter(({ name }) => isWildcard || names.has(name));
  }
}

/**
 * Whether resources must be sent. After a refusal, even the accepted version is sent again, because Envoy may have
 * applied the valid part of the refused response.
 */
function isDue(state: TypeState, resources: readonly EncodedResource[]): boolean {
  if (resources.length === 0 && !state.isWildcard) return false;
  return state.isOwed || versionOf(resources) !== (state.refusedVersion || state.acceptedVersion);
}

function blank(): TypeState {
  return {
    names: new Set(),
    isWildcard: false,
    isOpen: false,
    inFlight: undefined,
    sent: new Map(),
    isOwed: false,
    acceptedVersion: "",
    refusedVersion: "",
    reason: "",
    acknowledged: 0,
  };
}

function versionOf(resources: readonly EncodedResource[]): string {
  const hash = createHash("sha256");
  for (const { name, version } of resources) hash.update(`${name} ${version}\n`);
  return hash.digest("hex").slice(0, VERSION_CHARACTERS);
}

function equal(left: ReadonlySet<string>, right: ReadonlySet<string>): boolean {
  return left.size === right.size && [...left].every((name) => right.has(name));
}
