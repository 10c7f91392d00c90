import { readFileSync } from "node:fs";
import { arch, cpus } from "node:os";
import { parseCoreList } from "#core/values";

export interface Processor {
  readonly arch: string;
  readonly cores: number;
  readonly model: string;
  readonly mhz: number;
  readonly totalMhz: number;
}

/** The assumed clock speed of machines that do not report one, such as many virtual machines on ARM. */
const UNKNOWN_MHZ = 1000;

/** The names that Go uses for processor architectures, where they differ from those of Node. */
const goArchitectures: ReadonlyMap<string, string> = new Map(Object.entries({ x64: "amd64", ia32: "386" }));

export function measureProcessor(cpuDirectory = "/sys/devices/system/cpu"): Processor {
  const all = cpus();
  const cores = Math.max(1, all.length);
  const currentMhz = all.map((core) => core.speed).find((speed) => speed > 0) ?? mhzFromCpuinfo();
  const mhz = ratedMhz(cpuDirectory, cores) ?? currentMhz ?? UNKNOWN_MHZ;
  const name = arch();
  return {
    arch: goArchitectures.get(name) ?? name,
    cores,
    model: (all[0]?.model ?? "").trim(),
    mhz,
    totalMhz: cores * mhz,
  };
}

/** The numbers of the cores that this process may use. A container may be limited to some of the machine's cores. */
export function usableCores(): number[] {
  const all = Array.from({ length: Math.max(1, cpus().length) }, (_, core) => core);
  try {
    const allowed = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1];
    return (allowed === undefined ? undefined : parseCoreList(allowed)) ?? all;
  } catch {
    return all;
  }
}

/**
 * Returns the average of the cores' maximum speeds, if Linux knows them. The current speed follows the load, so it would
 * give the node another capacity at every start of the agent.
 */
function ratedMhz(cpuDirectory: string, cores: number): number | undefined {
  const speeds = Array.from({ length: cores }, (_, core) => maximumKhz(cpuDirectory, core)).filter((khz) => khz > 0);
  return speeds.length === 0 ? undefined : Math.round(speeds.reduce((sum, khz) => sum + khz) / speeds.length / 1000);
}

function maximumKhz(cpuDirectory: string, core: number): number {
  try {
    return Number(readFileSync(`${cpuDirectory}/cpu${core}/cpufreq/cpuinfo_max_freq`, "utf8"));
  } catch {
    return 0;
  }
}

function mhzFromCpuinfo(): number | undefined {
  try {
    const match = /^cpu MHz\s*:\s*([\d.]+)/m.exec(readFileSync("/proc/cpuinfo", "utf8"));
    return match ? Math.round(Number(match[1])) : undefined;
  } catch {
    return undefined;
  }
}

/** Describes the processors as in the resources of a Nomad node: one NUMA node, with cores that are all alike. */
export function topologyOf(processor: Processor, overrideMhz: number, reservedMhz: number): unknown {
  return {
    Cores: Array.from({ length: processor.cores }, (_, id) => ({
      BaseSpeed: 0,
      Disable: false,
      GuessSpeed: processor.mhz,
      Grade: true,
      ID: id,
      MaxSpeed: 0,
      NodeID: 0,
      SocketID: 0,
    })),
    Distances: [[10]],
    OverrideTotalCompute: overrideMhz,
    OverrideWitholdCompute: reservedMhz,
  };
}
