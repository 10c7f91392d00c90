import {
  type ConsulGateway,
  type ConsulTransparentProxy,
  isOwnNetwork,
  type Job,
  type Service,
  type TaskGroup,
} from "#core/model";
import { parseCidr, parseIp, splitHostAndPort } from "#core/values";
import { firstOf, grouped, type Problems, quoted, when } from "./problems.ts";

/** Checks the Connect block of a service on its own. */
export function connectProblems({ connect, taskName, portLabel }: Service): Problems {
  if (connect === null) return [];
  const kinds = [connect.native, connect.sidecarService !== null, connect.gateway !== null].filter(Boolean).length;
  if (kinds !== 1) return ["Consul Connect must be exclusively native, make use of a sidecar, or represent a Gateway"];
  if (connect.native)
    return firstOf(
      [taskName === "", "Consul Connect Native service requires setting task"],
      [portLabel === "", "Consul Connect Native service requires a port"],
    );
  if (connect.gateway !== null) return gatewayFaults(connect.gateway);
  const transparent = connect.sidecarService?.proxy?.transparentProxy ?? null;
  return transparent === null ? [] : grouped(transparentFaults(transparent));
}

function transparentFaults(proxy: ConsulTransparentProxy): Problems {
  const notNumber = (text: string): boolean => text !== "" && !/^\d+$/.test(text);
  return [
    ...when([
      notNumber(proxy.uid),
      `transparent proxy block has invalid UID field: invalid user ID ${quoted(proxy.uid)}: invalid syntax`,
    ]),
    ...(proxy.excludeOutboundCidrs ?? [])
      .filter((text) => parseCidr(text) === undefined)
      .map((text) => `could not parse transparent proxy excluded outbound CIDR as network prefix: ${cidrFault(text)}`),
    ...(proxy.excludeUids ?? [])
      .filter(notNumber)
      .map(
        (text) =>
          `transparent proxy block has invalid ExcludeUIDs field: invalid user ID ${quoted(text)}: invalid syntax`,
      ),
  ];
}

function cidrFault(text: string): string {
  return `netip.ParsePrefix(${quoted(text)}): ${text.includes("/") ? "bad bits after slash" : "no '/'"}`;
}

function gatewayFaults(gateway: ConsulGateway): Problems {
  const kinds = [gateway.ingress, gateway.terminating, gateway.mesh].filter((kind) => kind !== null).length;
  const discovery = gateway.proxy?.envoyDnsDiscoveryType ?? "";
  return firstOf(
    [kinds !== 1, "One Consul Gateway Configuration must be set"],
    [
      !["", "STRICT_DNS", "LOGICAL_DNS"].includes(discovery),
      "Consul Gateway Proxy Envoy DNS Discovery type must be STRICT_DNS or LOGICAL_DNS",
    ],
    ...Object.values(gateway.proxy?.envoyGatewayBindAddresses ?? {}).flatMap((address) => [
      [address.address === "", "Consul Gateway Bind Address must be set"] as const,
      [address.port <= 0 && address.port !== -1, "Consul Gateway Bind Address must set valid Port"] as const,
    ]),
    ...ingressFaults(gateway).map((text) => [true, text] as const),
    ...(gateway.terminating === null ? [] : terminatingFaults(gateway)).map((text) => [true, text] as const),
  );
}

const listenerProtocols = ["tcp", "http", "http2", "grpc"];

function ingressFaults({ ingress }: ConsulGateway): Problems {
  if (ingress === null) return [];
  const listeners = ingress.listeners ?? [];
  return firstOf(
    [listeners.length === 0, "Consul Ingress Gateway requires at least one listener"],
    ...listeners.flatMap((listener) => {
      const services = listener.services ?? [];
      const { protocol } = listener;
      return [
        [listener.port <= 0, "Consul Ingress Listener requires valid Port"] as const,
        [
          !listenerProtocols.includes(protocol),
          `Consul Ingress Listener requires protocol of tcp, http, http2, or grpc, got ${quoted(protocol)}`,
        ] as const,
        [services.length === 0, "Consul Ingress Listener requires one or more services"] as const,
        ...services.flatMap((service) => [
          [service.name === "", "Consul Ingress Service requires a name"] as const,
          [
            protocol === "tcp" && (service.hosts ?? []).length > 0,
            `Consul Ingress Service doesn't support associating hosts to a service for the "tcp" protocol`,
          ] as const,
          [
            service.name === "*" && protocol === "tcp",
            `Consul Ingress Service supports wildcard names only with an HTTP protocol`,
          ] as const,
          [
            service.name === "*" && (service.hosts ?? []).length > 0,
            'Consul Ingress Service with a wildcard "*" service name can not also specify hosts',
          ] as const,
        ]),
      ];
    }),
  );
}

function terminatingFaults({ terminating }: ConsulGateway): Problems {
  const services = terminating?.services ?? [];
  return firstOf(
    [services.length === 0, "Consul Terminating Gateway requires at least one service"],
    ...services.flatMap((service) => [
      [service.name === "", "Consul Linked Service requires Name"] as const,
      [
        (service.certFile !== "") !== (service.keyFile !== ""),
        "Consul Linked Service TLS Cert and Key must both be set",
      ] as const,
    ]),
  );
}

/** Checks the groups that use Connect, and reports the first problem of each. */
export function connectGroupProblems(job: Job): Problems {
  return (job.taskGroups ?? []).flatMap((group) => {
    const meshed = (group.services ?? []).filter((service) => service.connect !== null);
    return meshed.length === 0 ? [] : firstProblem(job, group, meshed);
  });
}

function firstProblem(job: Job, group: TaskGroup, services: readonly Service[]): Problems {
  return firstOf(
    ...services.flatMap((service) => networkFaults(group, service)).map((text) => [true, text] as const),
    ...transparentGroupFaults(group, services).map((text) => [true, text] as const),
    ...sharedUpstreams(group, services).map((text) => [true, text] as const),
    ...portlessUpstreams(group, services).map((text) => [true, text] as const),
    ...services.flatMap((service) => nativeGatewayFaults(job, service)).map((text) => [true, text] as const),
  );
}

/** The native mesh finds its mesh gateways under one name, and they serve all namespaces. */
function nativeGatewayFaults({ namespace }: Job, { name, provider, connect, taggedAddresses }: Service): Problems {
  if (provider !== "nomad" || !connect?.gateway?.mesh) return [];
  const wan = taggedAddresses?.["wan"] ?? "";
  const { Address: address, Port: port } = splitHostAndPort(wan, 1);
  const isUsable = wan === "" || wan.includes("${") || (parseIp(address) !== undefined && port > 0 && port < 65_536);
  const where = `mesh gateway ${quoted(name)}`;
  return when(
    [name !== "mesh-gateway", `${where}: in the native mesh, its service must have the name "mesh-gateway"`],
    [namespace !== "default", `${where}: it serves all namespaces, so its job must be in the namespace "default"`],
    [!isUsable, `${where}: the tagged address wan must be an IP address with an optional port, not ${quoted(wan)}`],
  );
}

/** Finds upstreams that lack a `local_bind_port`. That is allowed only in host mode, where they get a dynamic port. */
function portlessUpstreams({ networks }: TaskGroup, services: readonly Service[]): Problems {
  if (!networks?.some(isOwnNetwork)) return [];
  return services.flatMap(({ name, connect }) =>
    (connect?.sidecarService?.proxy?.upstreams ?? [])
      .filter(({ localBindPort, localBindSocketPath }) => localBindPort === 0 && localBindSocketPath === "")
      .map(
        ({ destinationName }) =>
          `upstream ${quoted(destinationName)} of service ${quoted(name)} needs a local_bind_port`,
      ),
  );
}

function networkFaults(group: TaskGroup, { connect }: Service): Problems {
  const networks = group.networks ?? [];
  const mode = networks[0]?.mode || "host";
  const isNamespaced = mode === "bridge" || mode.startsWith("cni/");
  const where = `group ${quoted(group.name)}`;
  if (!connect?.sidecarService && !connect?.gateway) return [];
  const what = connect.sidecarService ? "sidecar" : "gateway";
  return firstOf(
    [
      networks.length !== 1,
      `connect ${what}: must have exactly one network for Consul Connect: ${where} has ${networks.length} networks`,
    ],
    [
      !isNamespaced && mode !== "host",
      `connect ${what}: invalid network mode for Consul Connect: ${where} uses network mode ${quoted(mode)}; must be "bridge", "cni/*" or "host"`,
    ],
    [
      !isNamespaced && Boolean(connect.sidecarService?.proxy?.transparentProxy),
      `connect sidecar: a transparent proxy needs network mode "bridge" or "cni/*", but ${where} uses "host"`,
    ],
  );
}

function transparentGroupFaults(group: TaskGroup, services: readonly Service[]): Problems {
  const network = group.networks?.[0];
  const statics = new Set((network?.reservedPorts ?? []).map((port) => port.label));
  return services.flatMap((service) => {
    const proxy = service.connect?.sidecarService?.proxy?.transparentProxy ?? null;
    if (proxy === null) return [];
    const unknown = (proxy.excludeInboundPorts ?? []).filter((port) => !/^\d+$/.test(port) && !statics.has(port));
    return [
      ...unknown.map(
        (port) => `Consul Connect transparent proxy port ${quoted(port)} must be numeric or one of network.port labels`,
      ),
      ...when([
        (network?.dns ?? null) !== null && !proxy.noDns,
        "Consul Connect transparent proxy cannot be used with network.dns unless no_dns=true",
      ]),
      ...when([
        services.length > 1,
        `a transparent proxy must be the only connect block in group ${quoted(group.name)}`,
      ]),
    ];
  });
}

/** Finds upstreams in a group that would listen on the same address. */
function sharedUpstreams(group: TaskGroup, services: readonly Service[]): Problems {
  const seen = new Map<string, string>();
  const problems: string[] = [];
  for (const service of services)
    for (const upstream of service.connect?.sidecarService?.proxy?.upstreams ?? []) {
      if (upstream.localBindPort === 0) continue;
      const address = `${upstream.localBindAddress}:${upstream.localBindPort}`;
      const other = seen.get(address);
      if (other !== undefined)
        problems.push(
          `Consul Connect services ${quoted(service.name)} and ${quoted(other)} in group ${quoted(group.name)} using same address for upstreams (${address})`,
        );
      seen.set(address, service.name);
    }
  return problems;
}

/** Checks that services with exposed checks have a sidecar. It stops at the first problem. */
export function exposeProblems(job: Job): Problems {
  const faults = (job.taskGroups ?? []).flatMap((group) =>
    (group.services ?? []).flatMap((service) =>
      (service.checks ?? []).flatMap((check) => {
        if (!check.expose || (check.type !== "http" && check.type !== "grpc")) return [];
        const where = `${group.name}->${service.name}->${check.name}`;
        return when([!service.connect?.sidecarService, `exposed service check ${where} requires use of sidecar_proxy`]);
      }),
    ),
  );
  return faults.slice(0, 1);
}

/** Returns an error if a Connect Native service does not name its task and its group does not have exactly one. */
export function ambiguousNative(job: Job): string | undefined {
  for (const group of job.taskGroups ?? [])
    for (const service of group.services ?? []) {
      const { connect } = service;
      if (connect?.native !== true || connect.sidecarService !== null || service.taskName !== "") continue;
      if ((group.tasks ?? []).length !== 1)
        return `error in job mutator connect: task for Consul Connect Native service ${group.name}->${service.name} is ambiguous and must be set`;
    }
  return undefined;
}
