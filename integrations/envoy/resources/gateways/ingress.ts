import { isHttp, usesHttp2 } from "#core/mesh";
import type { ListenerJson } from "#envoy/envoy/config/listener/v3/listener";
import type { RouteConfigurationJson, VirtualHostJson } from "../route-types.ts";
import { callerOf, type IngressListener, type IngressService, type IngressSnapshot } from "../../gateway-snapshot.ts";
import { endpointResources, named, type Resource, unique } from "../build.ts";
import { chainClusters, clusterNameOf } from "../clusters.ts";
import { overAds, socketAddress } from "../common.ts";
import { connectionManager, exclusive, grpcFilters, router, tcpProxy } from "../filters.ts";
import { routesOf } from "../routes.ts";
import { secretsOf } from "../tls.ts";

/**
 * Returns all resources of an ingress gateway. Services see calls from the gateway's own identity, so intentions must
 * name the gateway.
 */
export function ingressResources(snapshot: IngressSnapshot): Resource[] {
  const resources: Resource[] = secretsOf(snapshot).map((secret) => named("secret", secret));
  for (const listener of snapshot.listeners) {
    for (const service of listener.services) resources.push(...upstreamResources(snapshot, service));
    resources.push(named("listener", listenerOf(snapshot, listener)));
    if (isHttp(listener.protocol)) resources.push(named("route", routesFor(listener)));
  }
  return unique(resources);
}

function upstreamResources(snapshot: IngressSnapshot, { upstream }: IngressService): Resource[] {
  const clusters = chainClusters(callerOf(snapshot), upstream).map((cluster) => named("cluster", cluster));
  return [...clusters, ...endpointResources(upstream, snapshot.datacenter)];
}

function nameOf({ port }: IngressListener): string {
  return `ingress_${port}`;
}

function listenerOf({ address }: IngressSnapshot, listener: IngressListener): ListenerJson {
  const { port, protocol, services } = listener;
  const name = nameOf(listener);
  const manager = {
    statPrefix: name,
    rds: { configSource: overAds, routeConfigName: name },
    httpFilters: [...(protocol === "grpc" ? grpcFilters() : []), router()],
    ...(usesHttp2(protocol) && { http2ProtocolOptions: {} }),
  };
  const filter = isHttp(protocol) ? connectionManager(manager) : tcpProxy(name, tcpCluster(services[0]));
  return {
    name: `${name}:${address}:${port}`,
    address: socketAddress(address, port),
    statPrefix: name,
    trafficDirection: "OUTBOUND",
    ...exclusive,
    filterChains: [{ filters: [filter] }],
  };
}

/** Returns the cluster of a TCP listener, for which Consul allows only one service. */
function tcpCluster(service: IngressService | undefined): string {
  const chain = service?.upstream.chain;
  const start = chain?.Nodes[chain.StartNode];
  return chain && start ? clusterNameOf(chain, start) : "";
}

function routesFor(listener: IngressListener): RouteConfigurationJson {
  const virtualHosts = listener.services.map((service): VirtualHostJson => {
    const routes = routesOf(service.upstream).virtualHosts?.[0]?.routes ?? [];
    return { name: service.upstream.id, domains: domainsOf(service, listener.port), routes };
  });
  return { name: nameOf(listener), virtualHosts, validateClusters: true };
}

/**
 * Returns the host names of a service. Clients that use a port other than the default one send it with the host name,
 * so both forms are included.
 */
function domainsOf({ hosts, upstream }: IngressService, port: number): string[] {
  if (hosts.length === 0) return [`${upstream.id}.ingress.*`];
  return hosts.flatMap((host) => (host === "*" ? [host] : [host, `${host}:${port}`]));
}
