import { err, type Result } from "#core/base";
import { parseIp } from "#core/values";

/** A port on one address of the node. An empty address, `0.0.0.0` and `::` stand for all addresses. */
export interface NodePort {
  readonly address: string;
  readonly port: number;
}

/** A port whose callers send credentials. It is never forwarded to a task, even while its owner is down. */
export interface ProtectedPort extends NodePort {
  readonly owner: string;
}

/** The bits in front of an IPv4 address that is written as an IPv6 address. */
const IPV4_IN_IPV6 = 0xffffn;

export function portsOverlap(one: NodePort, other: NodePort): boolean {
  if (one.port !== other.port) return false;
  const [first, second] = [numberOf(one.address), numberOf(other.address)];
  return first === second || first === 0n || second === 0n;
}

function numberOf(address: string): bigint {
  const value = parseIp(address)?.value ?? 0n;
  return value >> 32n === IPV4_IN_IPV6 ? BigInt.asUintN(32, value) : value;
}

export function refuseProtectedPorts(
  mapped: readonly NodePort[],
  protectedPorts: readonly ProtectedPort[] = [],
): Result<never> | undefined {
  const found = protectedPorts.find((each) => mapped.some((port) => portsOverlap(port, each)));
  return found && err("invalid", unmappableText(found.port, `it belongs to ${found.owner}`));
}

export function unmappableText(port: number, reason: string): string {
  return `port ${port} cannot be mapped, because ${reason}; choose another port or the network mode "host", or add this port to the node's client.reserved.reserved_ports so that the scheduler avoids it`;
}
