import type Docker from "dockerode";
import { err, ok, ownMember, type Result } from "#core/base";
import { refuseProtectedPorts, type TaskPort } from "#client/driver/contract";
import type { Launch } from "./setup.ts";

export function pauseName(allocId: string): string {
  return `drover_init_${allocId}`;
}

function joinsGroup({ request, config }: Launch): boolean {
  return request.network !== undefined && config.network_mode === "";
}

function canPublish(launch: Launch): boolean {
  return !joinsGroup(launch) && !/^(?:host$|none$|container:|ns:)/.test(launch.config.network_mode);
}

/** Returns the ports that the task names in `ports` or in the deprecated `port_map`. */
export function publishedPorts(launch: Launch): Result<TaskPort[]> {
  const { request, config, context } = launch;
  const ports: TaskPort[] = [];
  for (const label of new Set([...config.ports, ...Object.keys(config.port_map)])) {
    const port = request.ports.find((each) => each.label === label);
    if (port === undefined) return err("invalid", `Port "${label}" not found, check network block`);
    const to = Number(ownMember(config.port_map, label) ?? port.to);
    if (!Number.isInteger(to) || to < 1 || to > 65_535)
      return err("invalid", `port_map.${label} must be a port number`);
    ports.push({ ...port, to });
  }
  // Both daemons bind a port before they publish it, so they already refuse one on which a program listens.
  const mapped = canPublish(launch) ? ports.map(({ hostIp, hostPort }) => ({ address: hostIp, port: hostPort })) : [];
  return refuseProtectedPorts(mapped, context.protectedPorts) ?? ok(ports);
}

/**
 * Returns the network settings of a container. If it joins its group's network, the group's `network` block determines
 * ports, names and DNS.
 */
export function networkOf(launch: Launch, ports: readonly TaskPort[]): Docker.ContainerCreateOptions {
  const { name, request, config } = launch;
  if (joinsGroup(launch))
    return name === "docker"
      ? { HostConfig: { NetworkMode: `container:${pauseName(request.allocId)}` } }
      : { Hostname: request.network?.hostname, HostConfig: { NetworkMode: `ns:${request.network?.namespacePath}` } };
  const bindings = bindingsOf(canPublish(launch) ? ports : []);
  const endpoint = {
    Aliases: [...config.network_aliases],
    IPAMConfig: { IPv4Address: config.ipv4_address, IPv6Address: config.ipv6_address },
  };
  const hasEndpoint = config.network_aliases.length > 0 || config.ipv4_address + config.ipv6_address !== "";
  return {
    Hostname: config.hostname,
    MacAddress: config.mac_address,
    ExposedPorts: Object.fromEntries(Object.keys(bindings).map((port) => [port, {}])),
    ...(hasEndpoint && { NetworkingConfig: { EndpointsConfig: { [config.network_mode || "bridge"]: endpoint } } }),
    HostConfig: {
      NetworkMode: config.network_mode || "default",
      PortBindings: bindings,
      Dns: [...config.dns_servers, ...config.dns],
      DnsSearch: [...config.dns_search_domains],
      DnsOptions: [...config.dns_options],
      ExtraHosts: [...config.extra_hosts],
    },
  };
}

function bindingsOf(ports: readonly TaskPort[]): Docker.PortMap {
  const bindings: Docker.PortMap = {};
  for (const { hostIp, hostPort, to } of ports)
    for (const protocol of ["tcp", "udp"])
      (bindings[`${to}/${protocol}`] ??= []).push({ HostIp: hostIp, HostPort: String(hostPort) });
  return bindings;
}
