import { isHttp } from "#core/mesh";
import type { ProxySnapshot, Upstream } from "../snapshot.ts";
import { chainClusters, chainTargets, exposedClusterName, localCluster, staticCluster } from "./clusters.ts";
import type { ResourceKind } from "./common.ts";
import { assignmentOf } from "./endpoints.ts";
import { exposedListener, publicListener, publicRoutes, upstreamListener } from "./listeners.ts";
import { routesOf } from "./routes.ts";
import { secretsOf } from "./tls.ts";
import { outboundListener, passthroughCluster } from "./transparent.ts";

/** A resource in protobuf's JSON format, with the name by which Envoy requests it. */
export interface Resource {
  readonly kind: ResourceKind;
  readonly name: string;
  readonly json: object;
}

/** Returns all resources of a sidecar. Upstreams whose instances are not known yet get clusters without endpoints. */
export function resourcesOf(snapshot: ProxySnapshot): Resource[] {
  const { inbound, upstreams, datacenter, transparent } = snapshot;
  const resources: Resource[] = [
    named("cluster", localCluster(snapshot)),
    named("listener", publicListener(snapshot)),
    ...(isHttp(inbound.protocol) ? [named("route", publicRoutes(snapshot))] : []),
    ...secretsOf(snapshot).map((secret) => named("secret", secret)),
  ];
  for (const exposed of inbound.exposedPaths) {
    const of = { protocol: exposed.protocol, localConnectTimeoutMs: inbound.localConnectTimeoutMs };
    const name = exposedClusterName(exposed.localPort);
    resources.push(named("cluster", staticCluster(name, inbound.localAddress, exposed.localPort, of)));
    resources.push(named("listener", exposedListener(exposed, inbound.address)));
  }
  if (transparent)
    resources.push(named("cluster", passthroughCluster()), named("listener", outboundListener(transparent)));
  const routed = transparent?.destinations.map(({ upstream }) => upstream) ?? [];
  for (const upstream of [...upstreams, ...routed]) {
    resources.push(...chainClusters(snapshot, upstream).map((cluster) => named("cluster", cluster)));
    resources.push(...endpointResources(upstream, datacenter));
    if (upstreams.includes(upstream)) resources.push(named("listener", upstreamListener(upstream)));
    if (isHttp(upstream.chain.Protocol)) resources.push(named("route", routesOf(upstream)));
  }
  return unique(resources);
}

/** Returns the endpoints of all targets of an upstream. */
export function endpointResources(upstream: Upstream, datacenter: string): Resource[] {
  return chainTargets(upstream).map(({ name, target }) => ({
    kind: "endpoint",
    name,
    json: assignmentOf(name, target, upstream, datacenter),
  }));
}

export function named(kind: ResourceKind, json: { readonly name?: string }): Resource {
  return { kind, name: json.name ?? "", json };
}

/** Removes duplicates. Two upstreams may lead to the same target and then share its cluster. */
export function unique(resources: readonly Resource[]): Resource[] {
  return [...new Map(resources.map((resource) => [`${resource.kind} ${resource.name}`, resource])).values()];
}
