import { metricsPlaceOf } from "#core/mesh";
import { proxiesIn } from "#core/model";
import { type ConnectFrom, proxyBlockOf, proxyDefinition } from "./definition.ts";
import { requiredPort } from "./ports.ts";
import { proxyUidOf } from "./tasks.ts";

/** Says which TCP connections of a group's network go to its transparent proxy. */
export interface Redirection {
  readonly inboundPort: number;
  readonly outboundPort: number;
  readonly exceptInboundPorts: readonly number[];
  readonly exceptOutboundPorts: readonly number[];
  readonly exceptNetworks: readonly string[];
  /** The users whose connections are left alone. The first one runs the proxy. */
  readonly exceptUids: readonly number[];
}

/** Returns the redirection for the group's transparent proxy, or undefined if it has none. */
export function redirectionOf(from: ConnectFrom): Redirection | undefined {
  for (const { service } of proxiesIn(from.group)) {
    const block = proxyBlockOf(service).transparentProxy;
    const proxy = block && proxyDefinition(service, from);
    if (!block || proxy?.kind !== "connect-proxy") continue;
    const metrics = metricsPlaceOf(proxy.config);
    return {
      inboundPort: proxy.port,
      outboundPort: proxy.outboundPort ?? 0,
      exceptInboundPorts: [
        ...proxy.exposedPaths.map(({ listenerPort }) => listenerPort),
        ...(metrics ? [metrics.port] : []),
        ...(block.excludeInboundPorts ?? []).map((label) => requiredPort(label, service, from)),
      ],
      exceptOutboundPorts: block.excludeOutboundPorts ?? [],
      exceptNetworks: block.excludeOutboundCidrs ?? [],
      exceptUids: [from.text(proxyUidOf(block.uid)), ...(block.excludeUids ?? [])].filter(Boolean).map(Number),
    };
  }
  return undefined;
}
