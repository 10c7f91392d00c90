import { isDeepStrictEqual } from "node:util";
import { ok, type Result } from "#core/base";
import type { EncodedResource, Encoder } from "./encode.ts";
import { type MeshSnapshot, meshResources } from "./mesh-snapshot.ts";
import { encodeSet } from "./resource-set.ts";
import { endpointResources, type Resource, unique } from "./resources/build.ts";
import { probeIntervalMs } from "./resources/failover.ts";
import type { Upstream } from "./snapshot.ts";
import { checkSound } from "./sound.ts";
import type { ResourceSet } from "./xds/stream.ts";

/** The checked resources of a proxy, and their encoded form. */
export interface Configuration {
  readonly resources: readonly Resource[];
  readonly set: ResourceSet;
  /** The snapshot, with the instances of its upstreams reduced to what clusters depend on. */
  readonly outline: object;
}

/**
 * Builds the configuration for a snapshot. Most changes concern only instances, and then everything but the endpoints
 * is taken from the configuration `before`.
 */
export function configurationOf(
  snapshot: MeshSnapshot,
  encoder: Encoder,
  before?: Configuration,
): Result<Configuration> {
  const { outline, upstreams } = split(snapshot);
  if (before && upstreams.length > 0 && isDeepStrictEqual(outline, before.outline)) {
    const endpoints = unique(upstreams.flatMap((upstream) => endpointResources(upstream, snapshot.datacenter)));
    const encoded = encodeSet(endpoints, encoder);
    if (!encoded.ok) return encoded;
    const resources = [...before.resources.filter(({ kind }) => kind !== "endpoint"), ...endpoints];
    return ok({ resources, set: { ...before.set, endpoint: encoded.value.endpoint }, outline });
  }
  const resources = meshResources(snapshot);
  const sound = checkSound(resources);
  const set = sound.ok ? encodeSet(resources, encoder) : sound;
  return set.ok ? ok({ resources: resources.map((each) => shared(each, set.value)), set: set.value, outline }) : set;
}

/** The first resource with each content. Proxies keep that one instead of their own copy, to save memory. */
const originals = new WeakMap<EncodedResource, Resource>();

function shared(resource: Resource, set: ResourceSet): Resource {
  const encoded = set[resource.kind].get(resource.name) as EncodedResource;
  if (!originals.has(encoded)) originals.set(encoded, resource);
  return originals.get(encoded) as Resource;
}

/** Separates the upstreams, from which all endpoints of a sidecar or an ingress gateway follow, from the rest. */
function split(snapshot: MeshSnapshot): { readonly outline: object; readonly upstreams: readonly Upstream[] } {
  const upstreams: Upstream[] = [];
  const take = (upstream: Upstream): object => {
    upstreams.push(upstream);
    const instances = [...upstream.instances].map(([target, rows]) => `${target} ${probeIntervalMs(rows.length)}`);
    return { ...upstream, instances, gateways: undefined };
  };
  const takeAll = (users: readonly { readonly upstream: Upstream }[]): object[] =>
    users.map((each) => ({ ...each, upstream: take(each.upstream) }));
  if (snapshot.kind === "ingress-gateway") {
    const listeners = snapshot.listeners.map((each) => ({ ...each, services: takeAll(each.services) }));
    return { outline: { ...snapshot, listeners }, upstreams };
  }
  if (snapshot.kind !== "connect-proxy") return { outline: {}, upstreams };
  const named = snapshot.upstreams.map(take);
  const { transparent: redirected } = snapshot;
  const transparent = redirected && { ...redirected, destinations: takeAll(redirected.destinations) };
  return { outline: { ...snapshot, upstreams: named, transparent }, upstreams };
}
