import { readFileSync, statfsSync } from "node:fs";
import { type CpuInfo, cpus, freemem, totalmem, uptime } from "node:os";
import type { HostCpuStats, DiskStats, HostMemoryStats, HostStats } from "#core/model";

/** Measures the current resource usage of the machine. CPU times are percentages of the time since the last call. */
export class HostSampler {
  readonly #allocDirectory: string;
  readonly #coreMhz: number;
  #before: readonly CpuInfo[] = cpus();

  constructor(allocDirectory: string, coreMhz: number) {
    this.#coreMhz = coreMhz;
    this.#allocDirectory = allocDirectory;
  }

  sample(nowMs: number): HostStats {
    const now = cpus();
    const cpu = now.map((core, index) => coreStats(index, core, this.#before[index] ?? core, this.#coreMhz));
    this.#before = now;
    return {
      memory: memoryStats(),
      cpu,
      diskStats: mounts(this.#allocDirectory).flatMap(([device, mountpoint]) => diskStats(device, mountpoint)),
      allocDirStats: diskStats("", this.#allocDirectory)[0] ?? null,
      deviceStats: null,
      uptime: Math.floor(uptime()),
      timestampMs: nowMs,
      cpuTicksConsumed: cpu.reduce((sum, core) => sum + core.totalTicks, 0),
    };
  }
}

function coreStats(index: number, now: CpuInfo, before: CpuInfo, coreMhz: number): HostCpuStats {
  const spent = (kind: keyof CpuInfo["times"]): number => now.times[kind] - before.times[kind];
  const total = spent("user") + spent("nice") + spent("sys") + spent("idle") + spent("irq");
  const share = (part: number): number => (total <= 0 ? 0 : (100 * part) / total);
  const busy = share(total - spent("idle"));
  return {
    cpu: `cpu${index}`,
    user: share(spent("user") + spent("nice")),
    system: share(spent("sys") + spent("irq")),
    idle: share(spent("idle")),
    totalPercent: busy,
    totalTicks: (busy / 100) * coreMhz,
  };
}

function memoryStats(): HostMemoryStats {
  const available = meminfo("MemAvailable") ?? freemem();
  return { total: totalmem(), available, used: totalmem() - available, free: meminfo("MemFree") ?? freemem() };
}

function meminfo(name: string): number | undefined {
  try {
    const kib = new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(readFileSync("/proc/meminfo", "utf8"))?.[1];
    return kib === undefined ? undefined : Number(kib) * 1024;
  } catch {
    return undefined;
  }
}

/**
 * Returns the device and the mount point of each disk from /proc/self/mounts (see proc(5)), or only the root directory
 * where there is no such list.
 */
function mounts(allocDirectory: string): [device: string, mountpoint: string][] {
  try {
    return disksIn(readFileSync("/proc/self/mounts", "utf8"), allocDirectory);
  } catch {
    return [["", "/"]];
  }
}

/**
 * Returns the first mount of each disk, because later ones are usually bind mounts for tasks. Mounts in the folders of
 * allocations are left out, because their paths contain allocation IDs. Any web page may read the statistics, and with
 * such an ID it could also read the files of the allocation.
 */
export function disksIn(table: string, allocDirectory: string): [device: string, mountpoint: string][] {
  const disks = new Map<string, string>();
  for (const [device = "", mountpoint = ""] of table.split("\n").map((row) => row.split(" ")))
    if (device.startsWith("/dev/") && !disks.has(device) && !mountpoint.startsWith(`${allocDirectory}/`))
      disks.set(device, mountpoint);
  return [...disks];
}

function diskStats(device: string, mountpoint: string): DiskStats[] {
  try {
    const stats = statfsSync(mountpoint);
    const used = (stats.blocks - stats.bfree) * stats.bsize;
    const available = stats.bavail * stats.bsize;
    const usedInodes = stats.files - stats.ffree;
    return [
      {
        device,
        mountpoint,
        size: stats.blocks * stats.bsize,
        used,
        available,
        usedPercent: used + available === 0 ? 0 : (100 * used) / (used + available),
        inodesUsedPercent: stats.files === 0 ? 0 : (100 * usedInodes) / stats.files,
      },
    ];
  } catch {
    return [];
  }
}
