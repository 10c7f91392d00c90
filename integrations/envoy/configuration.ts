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

/** The checked resources of a proxy in their encoded form. `resourcesIn` lists their content. */
export interface Configuration {
  readonly set: ResourceSet;
  /** The resources of the last full build. Later snapshots may have replaced its endpoints. */
  readonly built: readonly Resource[];
  /** The snapshot without its upstreams. */
  readonly outline: Outline;
  readonly upstreams: readonly Upstream[];
  readonly datacenter: string;
}

type Outline = Readonly<Record<string, unknown>>;

/**
 * Builds the configuration for a snapshot. Most changes concern only instances, and then everything but the endpoints
 * is taken from the configuration `before`. In that case, the proxies that share an upstream share all work on it.
 */
export function configurationOf(
  snapshot: MeshSnapshot,
  encoder: Encoder,
  before?: Configuration,
): Result<Configuration> {
  const { datacenter } = snapshot;
  const { outline, upstreams } = split(snapshot);
  const made =
    before && isAlike(before, outline, upstreams)
      ? withEndpoints(before, encodedEndpoints(upstreams, datacenter, encoder))
      : fromNothing(snapshot, encoder);
  return made.ok ? ok({ set: made.value.set, built: made.value.built, outline, upstreams, datacenter }) : made;
}

export function resourcesIn({ built, upstreams, datacenter }: Configuration): Resource[] {
  return unique([...built, ...upstreams.flatMap((upstream) => endpointResources(upstream, datacenter))]);
}

type Made = Pick<Configuration, "set" | "built">;

function fromNothing(snapshot: MeshSnapshot, encoder: Encoder): Result<Made> {
  const resources = meshResources(snapshot);
  const sound = checkSound(resources);
  const set = sound.ok ? encodeSet(resources, encoder) : sound;
  return set.ok ? ok({ set: set.value, built: resources.map((each) => shared(each, set.value)) }) : set;
}

function withEndpoints({ set, built }: Made, endpoints: Result<Endpoints>): Result<Made> {
  return endpoints.ok ? ok({ set: { ...set, endpoint: endpoints.value }, built }) : endpoints;
}

/** Whether a snapshot differs from that of a configuration at most in its endpoints. */
function isAlike(before: Configuration, outline: Outline, upstreams: readonly Upstream[]): boolean {
  return (
    upstreams.length > 0 &&
    hasEqualMembers(before.outline, outline) &&
    upstreams.every((upstream, at) => hasSameClusters(before.upstreams[at] as Upstream, upstream))
  );
}

/** Does the same as `isDeepStrictEqual`, but is several times faster if the members are identical, as they mostly are. */
function hasEqualMembers(left: Outline, right: Outline): boolean {
  const names = Object.keys(left);
  return (
    names.length === Object.keys(right).length &&
    names.every((name) => left[name] === right[name] || isDeepStrictEqual(left[name], right[name]))
  );
}

/**
 * The later upstreams that are known to have the same clusters as an upstream. They are held weakly, because a proxy that
 * keeps an old configuration would otherwise keep all later ones in memory.
 */
const successors = new WeakMap<Upstream, WeakSet<Upstream>>();

/** Whether two upstreams differ at most in their endpoints. */
function hasSameClusters(before: Upstream, after: Upstream): boolean {
  if (before === after || successors.get(before)?.has(after)) return true;
  const isSame = isDeepStrictEqual(withoutEndpoints(before), withoutEndpoints(after));
  if (isSame) successors.set(before, new WeakSet([after]));
  return isSame;
}

/** Reduces the instances of an upstream to what its clusters depend on. */
function withoutEndpoints(upstream: Upstream): object {
  const instances = [...upstream.instances].map(([target, rows]) => `${target} ${probeIntervalMs(rows.length)}`);
  return { ...upstream, instances, gateways: undefined };
}

type Endpoints = ResourceSet["endpoint"];

/** The encoded endpoints of an upstream, and those of a whole list of upstreams. */
const knownEndpoints = new WeakMap<Upstream | readonly Upstream[], Endpoints>();

function encodedEndpoints(upstreams: readonly Upstream[], datacenter: string, encoder: Encoder): Result<Endpoints> {
  const known = knownEndpoints.get(upstreams);
  if (known) return ok(known);
  const all = new Map<string, EncodedResource>();
  for (const upstream of upstreams) {
    const own = endpointsOf(upstream, datacenter, encoder);
    if (!own.ok) return own;
    for (const each of own.value.values()) all.set(each.name, each);
  }
  knownEndpoints.set(upstreams, all);
  return ok(all);
}

function endpointsOf(upstream: Upstream, datacenter: string, encoder: Encoder): Result<Endpoints> {
  const known = knownEndpoints.get(upstream);
  if (known) return ok(known);
  const set = encodeSet(endpointResources(upstream, datacenter), encoder);
  if (!set.ok) return set;
  knownEndpoints.set(upstream, set.value.endpoint);
  return ok(set.value.endpoint);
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
function split(snapshot: MeshSnapshot): { readonly outline: Outline; readonly upstreams: readonly Upstream[] } {
  const upstreams: Upstream[] = [];
  const takeAll = (users: readonly { readonly upstream: Upstream }[]): object[] =>
    users.map((each) => ({ ...each, upstream: upstreams.push(each.upstream) }));
  if (snapshot.kind === "ingress-gateway") {
    const listeners = snapshot.listeners.map((each) => ({ ...each, services: takeAll(each.services) }));
    return { outline: { ...snapshot, listeners }, upstreams };
  }
  if (snapshot.kind !== "connect-proxy") return { outline: {}, upstreams };
  const { upstreams: named, transparent: redirected } = snapshot;
  const transparent = redirected && { ...redirected, destinations: takeAll(redirected.destinations) };
  const outline = { ...snapshot, upstreams: named.length, transparent };
  // The list is not copied without need, because proxies that share it share their endpoints too.
  return { outline, upstreams: transparent ? [...named, ...upstreams] : named };
}
