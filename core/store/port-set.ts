/** The number of ports, including 0, which no program can use. */
export const PORTS = 65_536;
const ANY_ADDRESS = "";

/** A port on one address of a node. If the address is empty, it is the port on all addresses. */
export interface HostPort {
  readonly hostIp: string;
  readonly value: number;
}

/** The ports in use on a node. Each address has one bit for every port, which takes 8 KiB. */
export class PortSet {
  readonly #byAddress = new Map<string, Uint32Array>();
  /** The ports that the node keeps for itself. */
  #reserved: PortSet | undefined;

  /** Replaces the reserved ports. The ports of allocations are not affected. */
  reserve(values: readonly number[]): void {
    this.#reserved = values.length === 0 ? undefined : new PortSet();
    for (const value of values) this.#reserved?.add({ hostIp: ANY_ADDRESS, value });
  }

  /** Reserves additional ports on one address. The next call of `reserve` clears them. */
  reserveOn(hostIp: string, values: readonly number[]): void {
    this.#reserved ??= new PortSet();
    for (const value of values) this.#reserved.add({ hostIp, value });
  }

  isReserved(port: HostPort): boolean {
    return this.#reserved?.has(port) ?? false;
  }

  has({ hostIp, value }: HostPort): boolean {
    if (this.isReserved({ hostIp, value })) return true;
    return this.#isSet(hostIp, value) || (hostIp !== ANY_ADDRESS && this.#isSet(ANY_ADDRESS, value));
  }

  add({ hostIp, value }: HostPort): void {
    const bits = this.#byAddress.get(hostIp) ?? new Uint32Array(PORTS / 32);
    this.#byAddress.set(hostIp, bits);
    bits[value >>> 5] = (bits[value >>> 5] as number) | (1 << (value & 31));
  }

  delete({ hostIp, value }: HostPort): void {
    const bits = this.#byAddress.get(hostIp);
    if (bits) bits[value >>> 5] = (bits[value >>> 5] as number) & ~(1 << (value & 31));
  }

  #isSet(hostIp: string, value: number): boolean {
    const bits = this.#byAddress.get(hostIp);
    return bits !== undefined && (((bits[value >>> 5] as number) >>> (value & 31)) & 1) === 1;
  }
}
