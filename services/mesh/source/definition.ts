import type { ProxyUpstream } from "#integrations/consul";
import { err, ok, type Result } from "#core/base";
import type { ExposedPath, Opaque, UpstreamOption } from "#core/mesh";

/** The settings of a sidecar from the command line. */
export interface SidecarOptions {
  /** The ID of the service instance that the sidecar belongs to. */
  readonly sidecarFor: string;
  /** The ID of the sidecar itself; `ID-sidecar-proxy` by default. */
  readonly proxyId: string | undefined;
  readonly upstreams: readonly UpstreamOption[];
  readonly bindAddress: string;
  readonly bindPort: number | undefined;
  /** The settings of Consul's `Proxy.Config`, which Consul stores without interpreting them. */
  readonly config: Opaque;
  readonly exposedPaths: readonly ExposedPath[];
  /** The service name under which mesh gateways are registered. */
  readonly gatewayService: string;
}

const LOOPBACK = "127.0.0.1";
const PORT_MAX = 65_535;

/** Returns the ID of the sidecar. */
export function sidecarId({ sidecarFor, proxyId }: SidecarOptions): string {
  return proxyId ?? `${sidecarFor}-sidecar-proxy`;
}

/** Reads `NAME[.DATACENTER]:[ADDRESS:]PORT`. */
export function parseUpstream(text: string): Result<UpstreamOption> {
  const match = /^([A-Za-z0-9_-]+)(?:\.([A-Za-z0-9_-]+))?:(?:([0-9.]+):)?(\d+)$/.exec(text);
  const port = Number(match?.[4] ?? 0);
  if (!match || port < 1 || port > PORT_MAX)
    return err("invalid", `-upstream ${JSON.stringify(text)} is not NAME:PORT`, {
      field: "-upstream",
      hint: "write NAME:PORT, NAME.DATACENTER:PORT or NAME:ADDRESS:PORT, for example db:9191",
    });
  return ok({
    service: match[1] as string,
    datacenter: match[2],
    bindAddress: match[3] ?? LOOPBACK,
    bindPort: port,
  });
}

/**
 * Refuses two upstreams with the same address and port. Otherwise Envoy would reject one of the two listeners, and that
 * service would be unreachable without a visible error.
 */
export function checkUpstreams(upstreams: readonly UpstreamOption[]): Result<void> {
  const seen = new Map<string, string>();
  for (const { service, bindAddress, bindPort } of upstreams) {
    const place = `${bindAddress}:${bindPort}`;
    const other = seen.get(place);
    if (other !== undefined)
      return err("invalid", `upstreams ${other} and ${service} both want ${place}`, { field: "-upstream" });
    seen.set(place, service);
  }
  return ok(undefined);
}

/** Converts upstreams to the form that a registration in Consul uses. */
export function registeredUpstreams(upstreams: readonly UpstreamOption[]): ProxyUpstream[] {
  return upstreams.map(({ service, datacenter, bindAddress, bindPort, config, meshGateway }) => ({
    DestinationType: "service",
    DestinationName: service,
    ...(datacenter !== undefined && { Datacenter: datacenter }),
    LocalBindAddress: bindAddress,
    LocalBindPort: bindPort,
    ...(config && { Config: config }),
    ...(meshGateway !== undefined && { MeshGateway: { Mode: meshGateway } }),
  }));
}
