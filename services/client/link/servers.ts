import type { Random } from "#core/base";

/** The servers that a client may use, one at a time. A server that fails moves to the end of the list. */
export class Servers {
  readonly #configured: ReadonlySet<string>;
  readonly #random: Random;
  #addresses: string[];

  /** Puts the servers in random order, so that not all clients choose the same one. */
  constructor(addresses: readonly string[], random: Random) {
    this.#configured = new Set(addresses);
    this.#random = random;
    this.#addresses = [...this.#configured];
    for (let last = this.#addresses.length - 1; last > 0; last--) this.#swap(last, random.below(last + 1));
  }

  get current(): string | undefined {
    return this.#addresses[0];
  }

  get all(): readonly string[] {
    return this.#addresses;
  }

  /**
   * Updates the list to the region's current servers. The configured addresses stay, because a client behind a NAT or a
   * load balancer may reach no others. The current one stays too, because it works.
   */
  learn(members: readonly string[]): void {
    const isKept = (address: string): boolean => this.#configured.has(address) || members.includes(address);
    this.#addresses = this.#addresses.filter((address, position) => position === 0 || isKept(address));
    for (const address of members)
      if (!this.#addresses.includes(address))
        this.#addresses.splice(1 + this.#random.below(Math.max(1, this.#addresses.length)), 0, address);
  }

  /** Makes a server the current one. Returns false if it is not in the list. */
  prefer(address: string): boolean {
    const at = this.#addresses.indexOf(address);
    if (at !== -1) this.#swap(0, at);
    return at !== -1;
  }

  /**
   * Moves on to the next server. If a learned address has failed, and so did the attempt before it, a configured
   * address is tried next. The learned addresses may all be out of reach, and waiting for each to time out would take
   * so long that the node would count as down.
   */
  failed(address: string, isRepeated = false): void {
    if (this.#addresses[0] !== address) return;
    this.#addresses.shift();
    this.#addresses.push(address);
    if (!isRepeated || this.#configured.has(address)) return;
    const at = this.#addresses.findIndex((other) => this.#configured.has(other));
    if (at > 0) this.#addresses.unshift(...this.#addresses.splice(at, 1));
  }

  #swap(left: number, right: number): void {
    const [a, b] = [this.#addresses[left] as string, this.#addresses[right] as string];
    [this.#addresses[left], this.#addresses[right]] = [b, a];
  }
}
