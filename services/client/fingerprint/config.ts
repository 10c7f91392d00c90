import type { ClientHostNetworkConfig } from "#core/model";

/** The part of the agent's configuration that describes this machine. If a value is 0 or empty, it is measured. */
export interface FingerprintConfig {
  readonly allocDirectory: string;
  /** The network interface whose addresses tasks use. If it is empty, the interface with the default route is used. */
  readonly networkInterface: string;
  /** Whether to use only the loopback interface, as `-dev` does. */
  readonly loopbackOnly: boolean;
  readonly hostNetworks: readonly ClientHostNetworkConfig[];
  /** Whether ports get an IPv6 address on interfaces that have both kinds. */
  readonly prefersIpv6: boolean;
  readonly networkSpeedMbits: number;
  readonly cpuTotalComputeMhz: number;
  readonly memoryTotalMib: number;
  readonly diskTotalMib: number;
  readonly diskFreeMib: number;
  readonly minDynamicPort: number;
  readonly maxDynamicPort: number;
  /**
   * The processor cores that tasks may reserve. If undefined, they may reserve every core that this process can use.
   */
  readonly reservableCores: readonly number[] | undefined;
  readonly reserved: ReservedConfig;
  /** The setting `options`. Fingerprinting reads its keys `driver.allowlist` and `driver.denylist`. */
  readonly options: Readonly<Record<string, string>>;
  /** The address of the node's HTTP API, as `IP:port`. */
  readonly advertiseAddress: string;
  /** The commit from which the agent was built. */
  readonly revision?: string;
}

export interface ReservedConfig {
  readonly cpuMhz: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly ports: string;
  readonly cores: readonly number[];
}

/** Whether the options allow the driver `name`, for example with `driver.allowlist = "raw_exec,docker"`. */
export function isAllowed(options: Readonly<Record<string, string>>, name: string): boolean {
  const allow = words(options["driver.allowlist"] ?? options["driver.whitelist"]);
  const deny = words(options["driver.denylist"] ?? options["driver.blacklist"]);
  return !deny.includes(name) && (allow.length === 0 || allow.includes(name));
}

function words(list: string | undefined): string[] {
  return (list ?? "")
    .split(",")
    .map((word) => word.trim())
    .filter((word) => word !== "");
}
