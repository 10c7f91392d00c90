import { empty } from "#core/schema";
import { ok, product, type Result } from "#core/base";
import { type DriverInfo, NetworkResource, type NodeReservedResources, type NodeResources } from "#core/model";
import type { Driver } from "#client/driver/contract";
import { type FingerprintConfig, isAllowed } from "./config.ts";
import { examineDriver } from "./drivers.ts";
import { type NamedNetworks, namedNetworks, nodeNetwork } from "./host-networks.ts";
import { type HostNetwork, measureNetwork } from "./network.ts";
import { measureProcessor, type Processor, topologyOf, usableCores } from "./processor.ts";
import { diskSpace, memoryBytes, systemAttributes } from "./system.ts";

/** The facts about its machine that a node reports when it registers. */
export interface Fingerprint {
  readonly attributes: Readonly<Record<string, string>>;
  readonly resources: NodeResources;
  readonly reserved: NodeReservedResources;
  readonly drivers: Readonly<Record<string, DriverInfo>>;
  /** The address for the ports of tasks, unless a host network specifies another one. */
  readonly address: string;
}

const MIB = 1024 * 1024;

export async function fingerprintMachine(
  config: FingerprintConfig,
  drivers: Iterable<Driver>,
  nowMs: number,
): Promise<Result<Fingerprint>> {
  const network = measureNetwork(config);
  if (!network.ok) return network;
  const named = namedNetworks(config);
  if (!named.ok) return named;
  const processor = measureProcessor();
  const disk = diskSpace(config.allocDirectory);
  const found = await fingerprintDrivers(config, drivers, nowMs);
  const address = network.value.addresses[0]?.address ?? "";
  const totalMhz = config.cpuTotalComputeMhz || processor.totalMhz;
  const memoryMib = config.memoryTotalMib || Math.floor(memoryBytes() / MIB);
  const totalMib = config.diskTotalMib || disk.totalMib;
  const freeMib = config.diskFreeMib || Math.min(disk.freeMib, totalMib);
  const attributes = {
    ...systemAttributes(),
    ...processorAttributes(processor, reservableCores(config), totalMhz),
    ...found.attributes,
    ...named.value.attributes,
    "kernel.arch": processor.arch,
    "memory.totalbytes": String(memoryMib * MIB),
    "unique.network.ip-address": address,
    "unique.storage.volume": config.allocDirectory,
    "unique.storage.bytestotal": String(totalMib * MIB),
    "unique.storage.bytesfree": String(freeMib * MIB),
    "nomad.version": product.compatibleVersion,
    "nomad.advertise.address": config.advertiseAddress,
    "nomad.service_discovery": "true",
    "plugins.secrets.nomad.version": "1.0.0",
    [`${product.name}.version`]: product.version,
    ...(config.revision && { [`${product.name}.revision`]: config.revision }),
  };
  const resources = resourcesOf(config, processor, network.value, named.value, { totalMhz, memoryMib, freeMib });
  const reserved = reservedOf(config, Math.floor(totalMhz / processor.cores));
  return ok({ attributes, resources, reserved, drivers: found.drivers, address });
}

function processorAttributes(
  processor: Processor,
  reservable: readonly number[],
  totalMhz: number,
): Record<string, string> {
  return {
    "cpu.arch": processor.arch,
    "cpu.numcores": String(processor.cores),
    "cpu.reservablecores": String(reservable.length),
    "cpu.frequency": String(processor.mhz),
    "cpu.modelname": processor.model,
    "cpu.totalcompute": String(totalMhz),
    "cpu.usablecompute": String(totalMhz),
  };
}

/** Examines the drivers. Those that the options exclude are treated as if they did not exist. */
async function fingerprintDrivers(
  config: FingerprintConfig,
  drivers: Iterable<Driver>,
  nowMs: number,
): Promise<{ attributes: Record<string, string>; drivers: Record<string, DriverInfo> }> {
  const attributes: Record<string, string> = {};
  const infos: Record<string, DriverInfo> = {};
  for (const driver of drivers) {
    if (!isAllowed(config.options, driver.name)) continue;
    const found = await examineDriver(driver, nowMs);
    Object.assign(attributes, found.attributes);
    infos[driver.name] = found;
  }
  return { attributes, drivers: infos };
}

interface Amounts {
  readonly totalMhz: number;
  readonly memoryMib: number;
  readonly freeMib: number;
}

function resourcesOf(
  config: FingerprintConfig,
  processor: Processor,
  network: HostNetwork,
  named: NamedNetworks,
  amounts: Amounts,
): NodeResources {
  return {
    cpu: {
      cpuShares: amounts.totalMhz,
      totalCpuCores: processor.cores,
      reservableCpuCores: reservableCores(config),
    },
    processors: { topology: topologyOf(processor, config.cpuTotalComputeMhz, config.reserved.cpuMhz) },
    memory: { memoryMb: amounts.memoryMib },
    disk: { diskMb: amounts.freeMib },
    devices: null,
    // A host network that is named `default` takes precedence over the default interface.
    nodeNetworks: [...named.networks, nodeNetwork(network)],
    networks: [empty(NetworkResource, { mode: "bridge" }), ...hostNetworks(network)],
    minDynamicPort: config.minDynamicPort,
    maxDynamicPort: config.maxDynamicPort,
  };
}

function hostNetworks(network: HostNetwork): NetworkResource[] {
  return network.addresses.map(({ family, address }) =>
    empty(NetworkResource, {
      mode: "host",
      device: network.device,
      cidr: `${address}/${family === "ipv4" ? 32 : 128}`,
      ip: address,
      mBits: network.mbits,
    }),
  );
}

/** The cores that tasks may reserve: the configured ones that this process is allowed to use. */
function reservableCores({ reservableCores: wanted }: FingerprintConfig): readonly number[] {
  const usable = usableCores();
  return wanted?.filter((core) => usable.includes(core)) ?? usable;
}

/** A node that reserves all of a resource is ready, but takes no task. A wrong unit is the usual cause. */
export function reservationWarnings({ resources, reserved }: Fingerprint): string[] {
  const amounts = [
    { noun: "CPU", unit: "MHz", kept: reserved.cpu.cpuShares, total: resources.cpu.cpuShares },
    { noun: "memory", unit: "MiB", kept: reserved.memory.memoryMb, total: resources.memory.memoryMb },
    { noun: "disk", unit: "MiB", kept: reserved.disk.diskMb, total: resources.disk.diskMb },
  ];
  return amounts
    .filter(({ kept, total }) => kept > 0 && kept >= total)
    .map(
      ({ noun, unit, kept, total }) =>
        `client.reserved leaves no ${noun} for tasks: it reserves ${kept} ${unit}, and the node has ${total} ${unit}`,
    );
}

function reservedOf({ reserved }: FingerprintConfig, mhzPerCore: number): NodeReservedResources {
  // Reserved cores also count as reserved CPU.
  const cpuShares = Math.max(reserved.cpuMhz, reserved.cores.length * mhzPerCore);
  return {
    cpu: { cpuShares, reservedCpuCores: reserved.cores.length === 0 ? null : reserved.cores },
    memory: { memoryMb: reserved.memoryMib },
    disk: { diskMb: reserved.diskMib },
    networks: { reservedHostPorts: reserved.ports },
  };
}
