/** Builds the registrations of the sidecars and gateways of an allocation. */
import { isHiddenByTrial, isTrialKey, type ProxyDefinition, type SidecarDefinition, TRIAL_CHECK } from "#core/mesh";
import type { ConsulSidecarService } from "#core/model";
import { hostAndPort, type RegisteredCheck, type Registration, withoutEmpty } from "./registration.ts";

interface Proxy<Definition> {
  readonly definition: Definition;
  /** The address and port at which other proxies reach this one. */
  readonly place: { readonly address: string; readonly port: number };
}

/**
 * Builds the registration of a sidecar. It repeats the metadata, tags and weights of its service, because Consul applies
 * the filters of subsets to the sidecar.
 */
export function sidecarRegistration(
  parent: Registration,
  { definition, place }: Proxy<SidecarDefinition>,
  { tags, meta, disableDefaultTcpCheck }: ConsulSidecarService,
  text: (written: string) => string,
): Registration {
  const id = `${parent.ID}-sidecar-proxy`;
  const alias = { CheckID: `drover-mesh:${id}:alias`, Name: `Connect Sidecar Aliasing ${parent.ID}` };
  const ownMeta = Object.entries(meta ?? {}).map(([name, value]) => [text(name), text(value)] as const);
  return {
    Kind: definition.kind,
    ID: id,
    Name: `${parent.Name}-sidecar-proxy`,
    Address: place.address,
    Port: place.port,
    Tags: tags?.length ? tags.map(text) : parent.Tags,
    Meta: { ...parent.Meta, ...Object.fromEntries(ownMeta) },
    ...withoutEmpty({ Namespace: parent["Namespace"], Weights: parent["Weights"] }),
    Proxy: {
      DestinationServiceName: parent.Name,
      DestinationServiceID: parent.ID,
      LocalServiceAddress: definition.localAddress,
      LocalServicePort: definition.localPort,
      Config: definition.config,
      Upstreams: definition.upstreams.map(({ service, datacenter, bindAddress, bindPort }) => ({
        DestinationName: service,
        Datacenter: datacenter ?? "",
        LocalBindAddress: bindAddress,
        LocalBindPort: bindPort,
      })),
    },
    Checks: [
      ...(disableDefaultTcpCheck ? [] : [listeningCheck(id, "Connect Sidecar Listening", place)]),
      { ...alias, AliasService: parent.ID, Status: "passing" },
    ],
  };
}

/**
 * Adds the metadata of a progressive deployment to the registration of a sidecar. A canary or baseline instance also
 * gets a critical check, which keeps ordinary traffic away from it. A job cannot set that metadata itself.
 */
export function withTrial(sidecar: Registration, meta: Registration["Meta"]): Registration {
  const hiding = {
    CheckID: `${TRIAL_CHECK}:${sidecar.ID}`,
    Name: "Gets requests only from a progressive deployment",
    // Nobody reports to this check, so it stays critical.
    TTL: "8760h",
    Status: "critical",
  };
  const checks = isHiddenByTrial(meta) ? [...sidecar.Checks, hiding] : sidecar.Checks;
  const own = Object.entries(sidecar.Meta).filter(([key]) => !isTrialKey(key));
  return { ...sidecar, Meta: { ...Object.fromEntries(own), ...meta }, Checks: checks };
}

/** Turns the registration of a service into that of its gateway. */
export function gatewayRegistration(own: Registration, { definition, place }: Proxy<ProxyDefinition>): Registration {
  if (definition.kind === "ingress-gateway") return { ...own, Kind: definition.kind };
  const check = listeningCheck(own.ID, "Connect Gateway Listening", place);
  return { ...own, Kind: definition.kind, Port: own.Port || place.port, Checks: [...own.Checks, check] };
}

/**
 * Returns the TCP check of a proxy's listener. Consul runs it, so the proxy stays in use while the Drover agent is
 * down. The check starts as passing, because a proxy is registered only after it has accepted its listener. Its id has
 * the prefix by which callers recognize checks that have not run since Consul restarted (see core/mesh/health.ts).
 */
function listeningCheck(id: string, name: string, { address, port }: Proxy<unknown>["place"]): RegisteredCheck {
  const probe = { TCP: hostAndPort(address, port), Interval: "5s", Timeout: "5s" };
  return { CheckID: `drover-mesh:${id}`, Name: name, ...probe, Status: "passing" };
}
