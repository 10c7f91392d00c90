/** A server of another region. */
interface RegionServer {
  readonly region: string;
  /** The address of the RPC port. */
  readonly address: string;
  /** Whether gossip considers the server alive. */
  readonly isReachable: boolean;
}

/** The known regions and their servers. A region stays known until all its servers have left. */
export class RegionDirectory {
  readonly own: string;
  readonly #listeners: ((region: string) => void)[] = [];
  #servers = new Map<string, RegionServer[]>();

  constructor(own: string) {
    this.own = own;
  }

  names(): string[] {
    return [this.own, ...this.#servers.keys()].sort();
  }

  /** Returns the servers of another region. The list is empty if the region is unknown. */
  serversOf(region: string): readonly RegionServer[] {
    return this.#servers.get(region) ?? [];
  }

  isReachable(region: string): boolean {
    return region === this.own || this.serversOf(region).some(({ isReachable }) => isReachable);
  }

  onChange(listener: (region: string) => void): void {
    this.#listeners.push(listener);
  }

  /** Replaces the servers of all other regions. */
  update(servers: readonly RegionServer[]): void {
    const before = this.#reachability();
    this.#servers = new Map();
    for (const server of servers) this.#servers.set(server.region, [...this.serversOf(server.region), server]);
    const after = this.#reachability();
    for (const region of new Set([...before.keys(), ...after.keys()]))
      if (before.get(region) !== after.get(region)) for (const listener of this.#listeners) listener(region);
  }

  #reachability(): Map<string, boolean> {
    return new Map([...this.#servers.keys()].map((region) => [region, this.isReachable(region)]));
  }
}
