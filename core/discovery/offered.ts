import { failure, FailureError, ownMember } from "#core/base";
import { proxyPortOf } from "#core/connect";
import {
  type AllocatedPortMapping,
  type Allocation,
  type AllocNetworkStatus,
  type NetworkResource,
  type OfferedService,
  PORT_MAX,
  type Service,
  type TaskGroup,
} from "#core/model";
import { malformedValue } from "./malformed.ts";
import { meshEndpointOf } from "./mesh-endpoint.ts";
import { isProxyUseless, type Serving } from "./serving.ts";

/** The part of an allocation that a service belongs to: one of its tasks, or the group if this is undefined. */
export type ServiceOwner = string | undefined;

interface DriverAddress {
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
}

/** The inputs from which the services and checks of an allocation are derived. */
export interface OfferedFrom {
  readonly allocation: Allocation;
  /** The job version that the allocation runs. Subsets of the native mesh can select instances by this version. */
  readonly job?: { readonly version: number };
  readonly group: TaskGroup;
  readonly serving: Serving;
  /** The address of services that have no port. */
  readonly nodeAddress: string;
  /** The addresses of the group, if it has a network of its own. */
  readonly network?: AllocNetworkStatus | undefined;
  /** The addresses that drivers have given to tasks, by the names of the tasks. */
  readonly driverAddresses?: ReadonlyMap<string, DriverAddress | undefined>;
  /** Replaces references such as `${NOMAD_ALLOC_INDEX}` in a string that belongs to one of this owner's services. */
  readonly resolve: (text: string, owner: ServiceOwner) => string;
}

/**
 * Returns the services that an allocation offers at this moment, whether or not they pass their checks. Services of
 * other providers, such as Consul, are left out.
 */
export function offeredServices(from: OfferedFrom): OfferedService[] {
  const { group, serving } = from;
  const ofGroup = serving.group ? nativeServices(group.services) : [];
  const ofTasks = (group.tasks ?? []).filter(({ name }) => serving.tasks.includes(name));
  return [
    ...ofGroup.flatMap((service) => offer(service, undefined, from) ?? []),
    ...ofTasks.flatMap((task) =>
      nativeServices(task.services).flatMap((service) => offer(service, task.name, from) ?? []),
    ),
  ];
}

/** Returns the services that Drover registers itself. */
export function nativeServices(services: readonly Service[] | null): readonly Service[] {
  return (services ?? []).filter(({ provider }) => provider === "nomad");
}

/** Returns a key that identifies a service within its allocation. */
export function serviceKey(
  { name, portLabel }: Service,
  owner: ServiceOwner,
  { group, resolve }: Pick<OfferedFrom, "group" | "resolve">,
): string {
  return `${keyPrefix(owner, group)}-${resolve(name, owner)}-${resolve(portLabel, owner)}`;
}

export function keyPrefix(owner: ServiceOwner, group: TaskGroup): string {
  return owner ?? `group-${group.name}`;
}

/**
 * Resolves the name, tags, address and port of a service. Returns undefined if the service refers to a port or address
 * that the allocation does not have. Throws if a value is malformed, because the servers would silently drop the service.
 */
function offer(service: Service, owner: ServiceOwner, from: OfferedFrom): OfferedService | undefined {
  const { allocation, resolve } = from;
  const of = (text: string): string => resolve(text, owner);
  const [name, portLabel] = [of(service.name), of(service.portLabel)];
  const place = placeOf(portLabel, service.addressMode, owner, from);
  if (place === undefined) return undefined;
  const isCanary = allocation.deploymentStatus?.canary === true && (service.canaryTags ?? []).length > 0;
  const own = {
    tags: ((isCanary ? service.canaryTags : service.tags) ?? []).map(of),
    address: service.address === "" ? place.address : of(service.address),
    port: place.port,
  };
  const offered = {
    key: serviceKey(service, owner, from),
    name,
    ...own,
    notReady: isProxyUseless(service, from.group, from.serving),
    mesh: meshEndpointOf(
      service,
      { ...own, ...(sidecarPlace(service, from) ?? unnamedGatewayPlace(service, from)) },
      from,
    ),
  };
  const fault = malformedValue(offered, service);
  if (fault) throw new FailureError(failure("invalid", `service ${JSON.stringify(service.name)}: ${fault}`));
  return offered;
}

/** Returns the address at which the sidecar of a service accepts calls, or undefined if the service has no sidecar. */
export function sidecarPlace(service: Service, from: OfferedFrom): Place | undefined {
  return service.connect?.sidecarService ? placeOf(proxyPortOf(service), "host", undefined, from) : undefined;
}

/** Returns the address of a mesh gateway whose service names no port, and which uses the one that the servers add. */
function unnamedGatewayPlace(service: Service, from: OfferedFrom): Place | undefined {
  const isUnnamed = service.connect?.gateway?.mesh && service.portLabel === "";
  return isUnnamed ? placeOf(proxyPortOf(service), "host", undefined, from) : undefined;
}

export interface Place {
  readonly address: string;
  readonly port: number;
}

/**
 * Finds the address and port for the label of a port, or for a number. `mode` is the setting `address_mode`. Throws for
 * a number that is too large, because a service would count as healthy if its check were just left out.
 */
export function placeOf(label: string, mode: string, owner: ServiceOwner, from: OfferedFrom): Place | undefined {
  const mapping = portsOf(from.allocation, owner).find((candidate) => candidate.label === label);
  const number = /^\d*$/.test(label) ? Number(label) : undefined;
  const inner = innerAddress(mode, owner, from);
  if (inner === undefined) return placeAt(mapping?.hostIp || from.nodeAddress, mapping?.value ?? number);
  const mapped = mapping && (mapping.to > 0 ? mapping.to : mapping.value);
  return inner.ip === "" ? undefined : placeAt(inner.ip, ownMember(inner.ports, label) ?? mapped ?? number);
}

function placeAt(address: string, port: number | undefined): Place | undefined {
  if (port === undefined) return undefined;
  if (port > PORT_MAX) throw new FailureError(failure("invalid", `port ${port} cannot be greater than ${PORT_MAX}`));
  return { address, port };
}

/**
 * Returns the address inside the container or the group's network, if `mode` asks for it. Returns undefined if the
 * node's address applies, as it does for a task without a network of its own.
 */
function innerAddress(mode: string, owner: ServiceOwner, from: OfferedFrom): DriverAddress | undefined {
  if (mode !== "driver" && !mode.startsWith("alloc")) return undefined;
  const ofDriver = mode === "driver" ? from.driverAddresses?.get(owner ?? "") : undefined;
  if (ofDriver?.ip) return ofDriver;
  const { network } = from;
  return network && { ip: mode === "alloc_ipv6" ? network.addressIPv6 : network.address, ports: {} };
}

type Mapping = Pick<AllocatedPortMapping, "label" | "value" | "to" | "hostIp">;

function portsOf({ allocatedResources }: Allocation, owner: ServiceOwner): Mapping[] {
  const own = owner === undefined ? undefined : allocatedResources?.tasks?.[owner];
  const shared = allocatedResources?.shared;
  return [...(shared?.ports ?? (shared?.networks ?? []).flatMap(portsIn)), ...(own?.networks ?? []).flatMap(portsIn)];
}

function portsIn({ ip, reservedPorts, dynamicPorts }: NetworkResource): Mapping[] {
  return [...(reservedPorts ?? []), ...(dynamicPorts ?? [])].map(({ label, value, to }) => ({
    label,
    value,
    to,
    hostIp: ip,
  }));
}
