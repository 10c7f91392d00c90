import { isDeepStrictEqual } from "node:util";
import { ok, type Result } from "#core/base";
import type { EncodedResource, Encoder } from "./encode.ts";
import { type MeshSnapshot, meshResources } from "./mesh-snapshot.ts";
import { encodeSet } from "./resource-set.ts";
import { endpointResources, type Resource } from "./resources/build.ts";
import { probeIntervalMs } from "./resources/failover.ts";
import type { Upstream } from "./snapshot.ts";
import { checkSound } from "./sound.ts";
import type { ResourceSet } from "./xds/stream.ts";

/** The checked resources of a proxy, and their encoded form. */
export interface Configuration {
  readonly resources: readonly Resource[];
  readonly set: ResourceSet;
  /** The snapshot without its upstreams. */
  readonly outline: object;
  readonly upstreams: readonly Upstream[];
  /** The endpoints of each upstream. */
  readonly endpoints: readonly (readonly Resource[])[];
}

/**
 * Builds the configuration for a snapshot. Most changes concern only instances, and then everything but the endpoints
 * is taken from the configuration `before`. So are the endpoints of each upstream that is still the same object.
 */
export function configurationOf(
  snapshot: MeshSnapshot,
  encoder: Encoder,
  before?: Configuration,
): Result<Configuration> {
  const { outline, upstreams } = split(snapshot);
  const isAlike =
    before !== undefined &&
    upstreams.length > 0 &&
    isDeepStrictEqual(outline, before.outline) &&
    upstreams.every((upstream, at) => hasSameClusters(upstream, before.upstreams[at] as Upstream));
  const endpoints = upstreams.map((upstream, at) =>
    isAlike && upstream === before.upstreams[at]
      ? (before.endpoints[at] as readonly Resource[])
      : endpointResources(upstream, snapshot.datacenter),
  );
  const built = isAlike ? withEndpoints(before, endpoints, encoder) : fromNothing(snapshot, encoder);
  if (!built.ok) return built;
  return ok({ resources: built.value.resources, set: built.value.set, outline, upstreams, endpoints });
}

type Built = Pick<Configuration, "resources" | "set">;

function fromNothing(snapshot: MeshSnapshot, encoder: Encoder): Result<Built> {
  const resources = meshResources(snapshot);
  const sound = checkSound(resources);
  const set = sound.ok ? encodeSet(resources, encoder) : sound;
  return set.ok ? ok({ resources: resources.map((each) => shared(each, set.value)), set: set.value }) : set;
}

function withEndpoints(before: Built, endpoints: Configuration["endpoints"], encoder: Encoder): Result<Built> {
  // Two upstreams may lead to the same target.
  const byName = new Map<string, Resource>();
  for (const own of endpoints) for (const resource of own) byName.set(resource.name, resource);
  const distinct = [...byName.values()];
  const encoded = encodeSet(distinct, encoder);
  if (!encoded.ok) return encoded;
  const resources = before.resources.filter(({ kind }) => kind !== "endpoint").concat(distinct);
  return ok({ resources, set: { ...before.set, endpoint: encoded.value.endpoint } });
}

/** Whether two upstreams differ at most in their endpoints. */
function hasSameClusters(left: Upstream, right: Upstream): boolean {
  return left === right || isDeepStrictEqual(withoutEndpoints(left), withoutEndpoints(right));
}

/** Reduces the instances of an upstream to what its clusters depend on. */
function withoutEndpoints(upstream: Upstream): object {
  const instances = [...upstream.instances].map(([target, rows]) => `${target} ${probeIntervalMs(rows.length)}`);
  return { ...upstream, instances, gateways: undefined };
}

/** The first resource with each content. Proxies keep that one instead of their own copy, to save memory. */
const originals = new WeakMap<EncodedResource, Resource>();

function shared(resource: Resource, set: ResourceSet): Resource {
  const encoded = set[resource.kind].get(resource.name) as EncodedResource;
  if (!originals.has(encoded)) originals.set(encoded, resource);
  return originals.get(encoded) as Resource;
}

/**
 * Separates the upstreams, from which all endpoints of a sidecar or an ingress gateway follow, from the rest. The outline
 * has numbers in their places, so equal outlines have equally many upstreams.
 */
function split(snapshot: MeshSnapshot): { readonly outline: object; readonly upstreams: readonly Upstream[] } {
  const upstreams: Upstream[] = [];
  const takeAll = (users: readonly { readonly upstream: Upstream }[]): object[] =>
    users.map((each) => ({ ...each, upstream: upstreams.push(each.upstream) }));
  if (snapshot.kind === "ingress-gateway") {
    const listeners = snapshot.listeners.map((each) => ({ ...each, services: takeAll(each.services) }));
    return { outline: { ...snapshot, listeners }, upstreams };
  }
  if (snapshot.kind !== "connect-proxy") return { outline: {}, upstreams };
  const named = upstreams.push(...snapshot.upstreams);
  const { transparent: redirected } = snapshot;
  const transparent = redirected && { ...redirected, destinations: takeAll(redirected.destinations) };
  return { outline: { ...snapshot, upstreams: named, transparent }, upstreams };
}
