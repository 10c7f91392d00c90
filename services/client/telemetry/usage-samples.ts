import { cpus } from "node:os";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ownMember, slicesOf } from "#core/base";
import type { HostStats } from "#core/model";
import { type Reading, reading, type Telemetry } from "#core/telemetry";
import type { AllocRunner } from "#client/alloc";
import { type ClientNode, HostSampler, UsageSampler } from "#client/node";
import { nodeLabels, taskLabels } from "./labels.ts";

const MIB = 1024 * 1024;
/** The number of allocations that are measured in parallel, because a container daemon is slow to answer for each. */
const MEASURED_AT_ONCE = 8;

/** Samples what the machine and its tasks use. Scrapes read the latest sample, so they never wait for a driver. */
export class UsageSamples {
  readings: readonly Reading[] = [];
  readonly #client: ClientNode;
  readonly #telemetry: Telemetry;
  readonly #coreMhz: number;
  readonly #host: HostSampler | undefined;
  readonly #samplers = new WeakMap<AllocRunner, UsageSampler>();

  constructor(client: ClientNode, allocDirectory: string, telemetry: Telemetry) {
    this.#client = client;
    this.#telemetry = telemetry;
    this.#coreMhz = (client.node.nodeResources?.cpu.cpuShares ?? 0) / Math.max(1, cpus().length);
    if (telemetry.settings.publish_node_metrics) this.#host = new HostSampler(allocDirectory, this.#coreMhz);
  }

  async sample(): Promise<void> {
    const { settings, clock } = this.#telemetry;
    const readings = this.#host ? [...this.#ofHost(this.#host.sample(clock.nowMs()))] : [];
    const runners = settings.publish_allocation_metrics ? [...this.#client.allocations.all] : [];
    const live = runners.filter(({ isDone }) => !isDone);
    for (const some of slicesOf(live, MEASURED_AT_ONCE)) {
      readings.push(...(await Promise.all(some.map((runner) => this.#ofTasks(runner)))).flat());
      // Yield to the event loop. Drivers may read /proc synchronously, so awaiting them does not let other work run.
      await nextTurn();
    }
    this.readings = readings;
  }

  *#ofHost({ uptime, memory, cpu: cores, diskStats: disks }: HostStats): Generator<Reading> {
    const ofNode = nodeLabels(this.#client);
    yield reading("nomad.client.uptime", uptime, ofNode);
    for (const name of ["total", "used", "available", "free"] as const)
      if (memory) yield reading(`nomad.client.host.memory.${name}`, memory[name], ofNode);
    for (const core of cores ?? []) {
      const labels = { ...ofNode, cpu: core.cpu };
      for (const name of ["idle", "user", "system"] as const)
        yield reading(`nomad.client.host.cpu.${name}`, core[name], labels);
      yield reading("nomad.client.host.cpu.total", core.totalPercent, labels);
      yield reading("nomad.client.host.cpu.total_percent", core.totalPercent, labels);
      yield reading("nomad.client.host.cpu.total_ticks", core.totalTicks, labels);
      this.#telemetry.metrics.record("nomad.client.host.cpu.total_ticks_count", core.totalTicks, labels);
    }
    for (const disk of disks ?? []) {
      const labels = { ...ofNode, disk: disk.device };
      for (const name of ["size", "used", "available"] as const)
        yield reading(`nomad.client.host.disk.${name}`, disk[name], labels);
      yield reading("nomad.client.host.disk.used_percent", disk.usedPercent, labels);
      yield reading("nomad.client.host.disk.inodes_percent", disk.inodesUsedPercent, labels);
    }
  }

  async #ofTasks(runner: AllocRunner): Promise<Reading[]> {
    const { settings, clock, metrics } = this.#telemetry;
    const sampler = this.#samplers.get(runner) ?? new UsageSampler(this.#coreMhz);
    this.#samplers.set(runner, sampler);
    const { tasks } = await sampler.usage(runner, "", clock.nowMs());
    return Object.entries(tasks ?? {}).flatMap(([task, { resourceUsage }]) => {
      const { cpuStats: cpu, memoryStats: memory } = resourceUsage ?? {};
      const granted = ownMember(runner.allocation.allocatedResources?.tasks ?? {}, task);
      if (!cpu || !memory || !granted) return [];
      const labels = taskLabels(runner.allocation, task, settings);
      metrics.record("nomad.client.allocs.cpu.total_ticks_count", cpu.totalTicks, labels);
      return [
        reading("nomad.client.allocs.cpu.allocated", granted.cpu.cpuShares, labels),
        reading("nomad.client.allocs.cpu.user", cpu.userMode, labels),
        reading("nomad.client.allocs.cpu.system", cpu.systemMode, labels),
        reading("nomad.client.allocs.cpu.total_percent", cpu.percent, labels),
        reading("nomad.client.allocs.cpu.total_ticks", cpu.totalTicks, labels),
        reading("nomad.client.allocs.memory.allocated", granted.memory.memoryMb * MIB, labels),
        reading("nomad.client.allocs.memory.rss", memory.rss, labels),
        reading("nomad.client.allocs.memory.usage", memory.usage, labels),
      ];
    });
  }
}
