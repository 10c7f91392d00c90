import type { AgentService, CheckDefinition, ServiceRegistration } from "#integrations/consul";
import type { ExposedPath } from "#integrations/envoy";
import { registeredUpstreams, sidecarId, type SidecarOptions } from "#mesh/source";

/**
 * The time within which a proxy must report to its Consul agent. If the agent is down for longer than this, it comes
 * back with every proxy marked as critical, until that proxy reports again. Half a minute is enough for the agent to
 * restart on a busy machine.
 */
const CHECK_TTL = "30s";
/** Consul removes a proxy whose own check has been critical for this long. */
const REAP_AFTER = "10m";

export function checkId(proxyId: string): string {
  return `drover-mesh:${proxyId}`;
}

/** Defines a proxy's own check. It passes once Envoy has accepted the listener to which others connect. */
export function ownCheck(proxyId: string, isReady: boolean): CheckDefinition {
  return {
    CheckID: checkId(proxyId),
    Name: "Envoy serves the mesh",
    TTL: CHECK_TTL,
    Status: isReady ? "passing" : "critical",
    DeregisterCriticalServiceAfter: REAP_AFTER,
  };
}

/** Says whether a proxy that binds to this address listens on all addresses of the machine. */
export function isEverywhere(address: string): boolean {
  return address === "0.0.0.0" || address === "::";
}

/**
 * Builds the registration of a sidecar. It repeats the metadata, tags and weights of the service, because Consul
 * applies the filters of subsets to the sidecar's metadata. The service's own registration is never changed.
 */
export function registrationOf(
  options: SidecarOptions,
  parent: AgentService,
  port: number,
  isReady: boolean,
): ServiceRegistration {
  const address = isEverywhere(options.bindAddress) ? parent.Address : options.bindAddress;
  const upstreams = registeredUpstreams(options.upstreams);
  return {
    Kind: "connect-proxy",
    ID: sidecarId(options),
    Name: `${parent.Service}-sidecar-proxy`,
    Port: port,
    ...(address !== "" && { Address: address }),
    Tags: [...(parent.Tags ?? [])],
    Meta: { ...parent.Meta },
    ...(parent.Weights && { Weights: parent.Weights }),
    Proxy: {
      DestinationServiceName: parent.Service,
      DestinationServiceID: parent.ID,
      LocalServiceAddress: parent.Address === "" ? "127.0.0.1" : parent.Address,
      LocalServicePort: parent.Port,
      ...(Object.keys(options.config).length > 0 && { Config: options.config }),
      ...(upstreams.length > 0 && { Upstreams: upstreams }),
      ...(options.exposedPaths.length > 0 && { Expose: { Paths: options.exposedPaths.map(exposedPath) } }),
    },
    Checks: [
      ownCheck(sidecarId(options), isReady),
      {
        CheckID: `${checkId(sidecarId(options))}:alias`,
        Name: `Health of ${parent.ID}`,
        AliasService: parent.ID,
        // The check starts as passing. Otherwise every new registration would take a healthy service out of use for a
        // moment, for example after the Consul agent restarts.
        Status: "passing",
      },
    ],
  };
}

function exposedPath({ listenerPort, path, localPort, protocol }: ExposedPath): {
  ListenerPort: number;
  Path: string;
  LocalPathPort: number;
  Protocol: string;
} {
  return { ListenerPort: listenerPort, Path: path, LocalPathPort: localPort, Protocol: protocol };
}
