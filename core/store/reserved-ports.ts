import { type Node, PORT_MAX } from "#core/model";

/** Stands for all addresses of a node. */
export const ANY_ADDRESS = "";

/** The first and the last port of a range. */
type Range = [low: number, high: number];

/** The ports that a node keeps for itself. Ranges are never expanded, because a few bytes can name all ports. */
export class ReservedPorts {
  readonly #everywhere: readonly Range[];
  readonly #somewhere: readonly Range[];
  readonly #byAddress = new Map<string, readonly Range[]>();

  private constructor(lists: ReadonlyMap<string, string>) {
    for (const [address, list] of lists) this.#byAddress.set(address, merged(rangesIn(list)));
    this.#everywhere = this.#byAddress.get(ANY_ADDRESS) ?? [];
    this.#somewhere = merged([...this.#byAddress.values()].flat());
  }

  /** Returns undefined if the node reserves no ports. */
  static of(node: Node): ReservedPorts | undefined {
    const lists = reservedPortLists(node);
    return lists.size === 0 ? undefined : new ReservedPorts(lists);
  }

  has(address: string, port: number): boolean {
    if (!contains(this.#somewhere, port)) return false;
    if (address === ANY_ADDRESS || contains(this.#everywhere, port)) return true;
    return contains(this.#byAddress.get(address) ?? [], port);
  }
}

/** Returns a list such as `22,80,8000-8010` for each address on which the node reserves ports. */
export function reservedPortLists({ reservedResources, nodeResources }: Node): Map<string, string> {
  const lists = new Map<string, string>();
  const add = (address: string, list: string): void => {
    if (list !== "") lists.set(address, lists.has(address) ? `${lists.get(address)},${list}` : list);
  };
  add(ANY_ADDRESS, reservedResources?.networks.reservedHostPorts ?? "");
  for (const network of nodeResources?.nodeNetworks ?? [])
    for (const { address, reservedPorts } of network.addresses ?? []) add(address, reservedPorts);
  return lists;
}

/** Parts of the list that are not ports are ignored. */
function rangesIn(list: string): Range[] {
  const ranges: Range[] = [];
  for (const part of new Set(list.split(","))) {
    const [low = 0, high = low] = part.split("-", 2).map(Number);
    if (Number.isInteger(low) && Number.isInteger(high) && low > 0 && low <= high && high <= PORT_MAX)
      ranges.push([low, high]);
  }
  return ranges;
}

/** Sorts the ranges and joins those that overlap, so that `contains` can use a binary search. */
function merged(ranges: readonly Range[]): Range[] {
  const result: Range[] = [];
  for (const [low, high] of ranges.toSorted((one, other) => one[0] - other[0])) {
    const last = result.at(-1);
    if (last && low <= last[1] + 1) last[1] = Math.max(last[1], high);
    else result.push([low, high]);
  }
  return result;
}

function contains(ranges: readonly Range[], port: number): boolean {
  for (let start = 0, end = ranges.length; start < end; ) {
    const middle = (start + end) >>> 1;
    const range = ranges[middle] as Range;
    if (port < range[0]) end = middle;
    else if (port > range[1]) start = middle + 1;
    else return true;
  }
  return false;
}
