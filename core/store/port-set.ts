import { ANY_ADDRESS } from "./reserved-ports.ts";

/** The number of ports, including 0, which no program can use. */
export const PORTS = 65_536;

/**
 * The ways to use a port that have their own rules for collisions:
 * - `mapped`: the node forwards it to the group's own network, possibly from all of its addresses.
 * - `static`: a static port on which the tasks listen themselves.
 * - `sharing`: the same with `ignore_collision`.
 */
export type PortUse = "mapped" | "static" | "sharing";

/** A port on one address of a node. If the address is empty, it is the port on all addresses. */
export interface HostPort {
  readonly hostIp: string;
  readonly value: number;
  /** Without this, the port belongs to one allocation, and only on its address. */
  readonly use?: PortUse | undefined;
}

type Binding = Omit<HostPort, "value">;

/** Returns the address on which a port receives traffic. */
export function reachOf({ hostIp, use }: Binding, mapsAllAddresses: boolean): string {
  return use === "mapped" && mapsAllAddresses ? ANY_ADDRESS : hostIp;
}

/** Whether `held` keeps a new allocation from getting `wanted`, given that both have the same number. */
export function blocksPort(held: Binding, wanted: Binding, mapsAllAddresses: boolean): boolean {
  if (wanted.use === "sharing" && (held.use === "sharing" || held.use === "static")) return false;
  const one = reachOf(held, mapsAllAddresses);
  const other = reachOf(wanted, mapsAllAddresses);
  return one === other || one === ANY_ADDRESS || other === ANY_ADDRESS;
}

interface Holders extends Binding {
  /** The number of holders of each port. */
  readonly counts: Map<number, number>;
}

/** The ports that allocations hold on a node. They are counted, because a port may have several holders. */
export class PortSet {
  /** Most nodes have only one or two combinations of address and use. */
  readonly #holders: Holders[] = [];

  countBlocking(wanted: HostPort, mapsAllAddresses: boolean): number {
    let sum = 0;
    for (const holders of this.#holders) {
      const count = holders.counts.get(wanted.value);
      if (count !== undefined && blocksPort(holders, wanted, mapsAllAddresses)) sum += count;
    }
    return sum;
  }

  account({ hostIp, value, use }: HostPort, sign: 1 | -1): void {
    const known = this.#holders.find((each) => each.hostIp === hostIp && each.use === use);
    const holders = known ?? { hostIp, use, counts: new Map<number, number>() };
    if (!known) this.#holders.push(holders);
    const count = (holders.counts.get(value) ?? 0) + sign;
    if (count > 0) holders.counts.set(value, count);
    else holders.counts.delete(value);
    if (holders.counts.size === 0) this.#holders.splice(this.#holders.indexOf(holders), 1);
  }
}
