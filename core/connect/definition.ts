import {
  type ExposedPath,
  MESH_GATEWAY,
  type ProxyDefinition,
  type SidecarDefinition,
  type UpstreamOption,
} from "#core/mesh";
import { connectRoleOf, ConsulProxy, type Service, type Task, type TaskGroup, upstreamPortLabel } from "#core/model";
import { objectOf, shortId } from "#core/base";
import { empty } from "#core/schema";
import { hasOwnNetwork, innerPort, type PortsFrom, proxyPortOf, requiredPort } from "./ports.ts";

const LOOPBACK = "127.0.0.1";
const ADMIN_PORT_FIRST = 19_000;

export interface ConnectFrom extends PortsFrom {
  /** The address of services that have no port. */
  readonly nodeAddress: string;
  /** Replaces references such as `${NOMAD_META_tier}`. */
  readonly text: (written: string) => string;
}

/** Describes the sidecar or gateway of a service. Throws if it needs a port that the allocation does not have. */
export function proxyDefinition(service: Service, from: ConnectFrom): ProxyDefinition {
  const [role, name, label] = [connectRoleOf(service), from.text(service.name), proxyPortOf(service)];
  const common = {
    id: `${name}-${shortId(from.allocation.id)}`,
    service: name,
    bindAddress: from.text(bindAddressOf(service, from)),
    port: role === "ingress" ? 0 : requiredPort(label, service, from),
    gatewayService: role === "mesh" ? name : MESH_GATEWAY,
  };
  if (role === "ingress" || role === "terminating" || role === "mesh") return { ...common, kind: `${role}-gateway` };
  const proxy = proxyBlockOf(service);
  const localPort = proxy.localServicePort || (innerPort(from.text(service.portLabel), from) ?? 0);
  return {
    ...common,
    kind: "connect-proxy",
    localAddress: from.text(proxy.localServiceAddress) || LOOPBACK,
    localPort,
    upstreams: upstreamsOf(service, from),
    exposedPaths: exposedPathsOf(service, localPort, from),
    config: resolved(proxy.config, from),
    outboundPort: outboundPortOf(proxy, from),
  };
}

export function proxyBlockOf({ connect }: Service): ConsulProxy {
  return connect?.sidecarService?.proxy ?? empty(ConsulProxy);
}

/** Returns the address on which a proxy listens. In host mode, the default is the address assigned to its port. */
function bindAddressOf(service: Service, { allocation, group, nodeAddress }: ConnectFrom): string {
  const [ofGateway] = Object.values(service.connect?.gateway?.proxy?.envoyGatewayBindAddresses ?? {});
  const named = ofGateway?.address ?? proxyBlockOf(service).config?.["bind_address"];
  if (typeof named === "string") return named;
  if (hasOwnNetwork(group)) return "0.0.0.0";
  const port = allocation.allocatedResources?.shared.ports?.find(({ label }) => label === proxyPortOf(service));
  return port?.hostIp || nodeAddress;
}

export function upstreamsOf(service: Service, from: PortsFrom & Pick<ConnectFrom, "text">): UpstreamOption[] {
  return (proxyBlockOf(service).upstreams ?? []).map((upstream, index) => ({
    service: from.text(upstream.destinationName),
    ...(service.provider === "nomad" && upstream.destinationNamespace && { namespace: upstream.destinationNamespace }),
    datacenter: from.text(upstream.datacenter) || undefined,
    bindAddress: from.text(upstream.localBindAddress) || LOOPBACK,
    bindPort: upstream.localBindPort || (innerPort(upstreamPortLabel(service, index), from) ?? 0),
    config: resolved(upstream.config, from),
    ...(upstream.meshGateway?.mode && { meshGateway: upstream.meshGateway.mode }),
  }));
}

function exposedPathsOf(service: Service, servicePort: number, from: ConnectFrom): ExposedPath[] {
  return (proxyBlockOf(service).expose?.paths ?? []).map(({ path, protocol, localPathPort, listenerPort }) => ({
    listenerPort: requiredPort(listenerPort, service, from),
    // The path of a check may lack its first slash and have a query. Envoy matches only the path itself.
    path: `/${from.text(path).replace(/^\//, "").split("?")[0]}`,
    localPort: localPathPort || servicePort,
    protocol: protocol === "http2" ? "http2" : "http",
  }));
}

function outboundPortOf({ transparentProxy }: ConsulProxy, { text }: ConnectFrom): number | undefined {
  if (!transparentProxy) return undefined;
  return transparentProxy.outboundPort || Number(text("${meta.connect.transparent_proxy.default_outbound_port}"));
}

/** Interpolates settings. Nested blocks of a job file are parsed as lists of one element, which this unwraps. */
function resolved(config: object | null, from: Pick<ConnectFrom, "text">): SidecarDefinition["config"] {
  const valueOf = (value: unknown): unknown => {
    if (typeof value === "string") return from.text(value);
    if (!Array.isArray(value)) return value && typeof value === "object" ? resolved(value, from) : value;
    return value.length === 1 && typeof value[0] === "object" ? valueOf(value[0]) : value.map(valueOf);
  };
  return objectOf(Object.entries(config ?? {}).map(([name, value]) => [name, valueOf(value)]));
}

/**
 * Returns the address at which the tasks of a group reach the admin interface of a proxy. On the network of the node
 * there is none, because every process of the node could reach it.
 */
export function adminPlaceOf(group: TaskGroup, task: Task): { address: string; port: number } | undefined {
  const index = (group.tasks ?? []).findIndex(({ name }) => name === task.name);
  return hasOwnNetwork(group) ? { address: "127.0.0.2", port: ADMIN_PORT_FIRST + index } : undefined;
}
