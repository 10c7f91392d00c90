import { err, isUuid, ok, type Result } from "#core/base";
import { Node, nodeDeviceLimits, nodeEligibilities, type NodeResources } from "#core/model";
import { reservedPortLists } from "#core/store";
import { encodeJson } from "#core/wire";

/**
 * The maximum length of a node's name, datacenter, class and pool. These become part of evaluations. With a longer one,
 * the evaluation of any job could exceed the size of a log entry, and the job would never be scheduled.
 */
const NAME_LENGTH_MAX = 512;
/** The maximum length of an address, or of the name of a network interface. */
const ADDRESS_LENGTH_MAX = 64;
const ADDRESSES_MAX = 4096;
/** The maximum total length of a node's lists of reserved ports, which the scheduler parses after each change of it. */
const RESERVED_PORTS_LENGTH_MAX = 65_536;
const CORES_MAX = 16_384;
const CPU_MAX_MHZ = 2 ** 32;
/** With this limit on memory and reservations, their sums over all nodes stay exact. Disks may claim to be unlimited. */
const AMOUNT_MAX = 2 ** 38;
const DRIVERS_MAX = 256;
/** This is twice the size of a log entry, which limits the binary form of a node. */
const JSON_LENGTH_MAX = 2 * 1024 * 1024;
const names = [
  ["Datacenter", "datacenter"],
  ["NodeClass", "nodeClass"],
  ["NodePool", "nodePool"],
] as const;

/** Refuses a registration with invalid fields. Anybody who can reach the RPC port can send one. */
export function admitNode(node: Node): Result<void> {
  if (!isUuid(node.id)) return refuse("ID", `${JSON.stringify(node.id)} is not a UUID`);
  if (node.secretId.reveal("authenticate") === "") return refuse("SecretID", "it is empty");
  if (node.name === "" || node.name.length > NAME_LENGTH_MAX)
    return refuse("Name", `it must have 1 to ${NAME_LENGTH_MAX} characters`);
  for (const [field, name] of names)
    if (node[name].length > NAME_LENGTH_MAX) return refuse(field, `it must have at most ${NAME_LENGTH_MAX} characters`);
  for (const [field, name] of [["Name", "name"], ...names] as const)
    if (/\p{Cc}/u.test(node[name])) return refuse(field, "it must not contain control characters");
  if (Object.keys(node.drivers ?? {}).length > DRIVERS_MAX)
    return refuse("Drivers", `there must be at most ${DRIVERS_MAX}`);
  if (amountsOf(node).some((amount) => Math.abs(amount) > AMOUNT_MAX))
    return refuse("NodeResources", `its memory and reservations must be at most ${AMOUNT_MAX} MiB or MHz`);
  if (!nodeEligibilities.includes(node.schedulingEligibility))
    return refuse("SchedulingEligibility", `it must be one of ${nodeEligibilities.join(", ")}`);
  if ([...reservedPortLists(node).values()].reduce((sum, { length }) => sum + length, 0) > RESERVED_PORTS_LENGTH_MAX)
    return refuse(
      "ReservedResources.Networks",
      `the reserved_ports of all addresses must have at most ${RESERVED_PORTS_LENGTH_MAX} characters together; use ranges such as 8000-8999`,
    );
  return node.nodeResources ? admitResources(node.nodeResources) : ok(undefined);
}

function amountsOf({ nodeResources, reservedResources }: Node): number[] {
  return [
    nodeResources?.memory.memoryMb ?? 0,
    reservedResources?.memory.memoryMb ?? 0,
    reservedResources?.cpu.cpuShares ?? 0,
  ];
}

/**
 * Checks the values that the scheduler copies into placements. A placement that cannot be stored would be tried on the
 * same node again and again, so that the job would never reach another one.
 */
function admitResources({ cpu, devices, networks, nodeNetworks }: NodeResources): Result<void> {
  const addresses = [
    ...(networks ?? []).flatMap(({ device, ip }) => [device, ip]),
    ...(nodeNetworks ?? []).flatMap((network) => network.addresses ?? []).map(({ address }) => address),
  ];
  if (addresses.length > ADDRESSES_MAX || addresses.some(({ length }) => length > ADDRESS_LENGTH_MAX))
    return refuse(
      "NodeResources.Networks",
      `it must have at most ${ADDRESSES_MAX} interfaces and addresses, of at most ${ADDRESS_LENGTH_MAX} characters each`,
    );
  if (cpu.cpuShares < 0 || cpu.cpuShares > CPU_MAX_MHZ)
    return refuse("NodeResources.Cpu", `it must have 0 to ${CPU_MAX_MHZ} MHz`);
  const cores = cpu.reservableCpuCores ?? [];
  if ([cpu.totalCpuCores, cores.length, ...cores].some((each) => each < 0 || each > CORES_MAX))
    return refuse("NodeResources.Cpu", `the number of cores and their ids must be between 0 and ${CORES_MAX}`);
  const models = devices ?? [];
  const instances = models.reduce((sum, model) => sum + (model.instances?.length ?? 0), 0);
  if (models.length > nodeDeviceLimits.models || instances > nodeDeviceLimits.instances)
    return refuse(
      "NodeResources.Devices",
      `it must have at most ${nodeDeviceLimits.models} models and ${nodeDeviceLimits.instances} instances`,
    );
  return ok(undefined);
}

/** Refuses a node that would swell lists and events. Empty drivers, ports or volumes are tiny only in binary form. */
export function admitNodeSize(node: Node): Result<void> {
  if (encodeJson(Node, node).length <= JSON_LENGTH_MAX) return ok(undefined);
  return refuse("Node", `it must have at most ${JSON_LENGTH_MAX} characters as JSON`);
}

function refuse(field: string, reason: string): Result<never> {
  return err("bad_request", `the node cannot be registered: ${field}: ${reason}`, { field });
}
