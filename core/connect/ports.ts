import { failure, FailureError } from "#core/base";
import { type Allocation, connectRoleOf, isOwnNetwork, type Service, type TaskGroup } from "#core/model";

export interface PortsFrom {
  readonly allocation: Allocation;
  readonly group: TaskGroup;
}

export function hasOwnNetwork({ networks }: TaskGroup): boolean {
  return networks?.some(isOwnNetwork) ?? false;
}

/** Returns the port on which a task listens for a label or a number, or undefined if the allocation has no such port. */
export function innerPort(label: string, { allocation, group }: PortsFrom): number | undefined {
  const mapping = allocation.allocatedResources?.shared.ports?.find((each) => each.label === label);
  if (mapping) return mapping.to > 0 && hasOwnNetwork(group) ? mapping.to : mapping.value;
  return /^\d{1,5}$/.test(label) ? Number(label) : undefined;
}

/** Like `innerPort`, but throws if there is no such port. */
export function requiredPort(label: string, { name }: Service, from: PortsFrom): number {
  const port = innerPort(label, from);
  if (port !== undefined) return port;
  const problem = `the proxy of service ${JSON.stringify(name)} needs the port ${JSON.stringify(label)}`;
  throw new FailureError(failure("invalid", `${problem}; add it to the network block`));
}

/** Returns the label of the port at which others reach the proxy of a service. An ingress gateway may have none. */
export function proxyPortOf(service: Service): string {
  const role = connectRoleOf(service);
  if (role === "proxy") return service.connect?.sidecarService?.port || `connect-proxy-${service.name}`;
  return service.portLabel || (role === "mesh" ? `connect-mesh-${service.name}-lan` : "");
}
