import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import {
  defaultSchedulerConfiguration,
  type Job,
  NetworkResource,
  type Node,
  type NodeResources,
  Resources,
  type TaskGroup,
} from "#core/model";
import type { Decision, PlannedPlacement } from "#core/scheduler";
import { empty } from "#core/schema";
import type { Store, Usage } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

interface Tenant {
  readonly slot: number;
  readonly node: number;
  readonly usage: Usage;
  readonly job: Job;
}

/**
 * A slow model of evictions. It keeps a list of allocations and their nodes, and sums up their usage for each query.
 */
class EvictionModel {
  readonly #store: Store;
  readonly #job: Job;
  #tenants: Tenant[] = [];

  constructor(store: Store, job: Job, stopped: ReadonlySet<number>) {
    this.#store = store;
    this.#job = job;
    const { allocations } = store;
    for (let slot = 0; slot < allocations.slotEnd; slot++) {
      if (!allocations.isLiveAt(slot) || stopped.has(slot)) continue;
      const node = allocations.columns.node.get(slot);
      this.#tenants.push({ slot, node, usage: allocations.usageAt(slot), job: allocations.jobAt(slot) });
    }
  }

  /** Carries out a placement, and returns the rules that it breaks. */
  place({ node, usage, preempted = [] }: PlannedPlacement): string[] {
    const victims = this.#tenants.filter(({ slot }) => preempted.includes(slot));
    const faults: string[] = [];
    if (victims.length < preempted.length) faults.push("a victim is not there any more");
    if (victims.some((victim) => victim.node !== node || !this.#isEvictable(victim)))
      faults.push("a victim must not be evicted");
    if (victims.length > 0 && this.#nodes().some((each) => this.#fits(each, usage, [])))
      faults.push("evicts although there is room");
    for (const victim of victims) {
      const others = victims.filter((each) => each !== victim);
      if (this.#fits(node, usage, others)) faults.push(`evicts ${victim.job.id} needlessly`);
    }
    const highest = Math.max(...victims.map(({ job }) => job.priority));
    const lower = this.#tenants.filter((each) => this.#isEvictable(each) && each.job.priority < highest);
    if (victims.length > 0 && this.#fits(node, usage, lower)) faults.push("evicts a job that is too important");
    this.#tenants = this.#tenants.filter((tenant) => !victims.includes(tenant));
    this.#tenants.push({ slot: -1, node, usage, job: this.#job });
    return faults;
  }

  /** Whether a further allocation could be placed if everything less important were evicted. */
  couldPlace(usage: Usage): boolean {
    const evictable = this.#tenants.filter((tenant) => this.#isEvictable(tenant));
    return this.#nodes().some((node) => this.#fits(node, usage, evictable));
  }

  #isEvictable({ job }: Tenant): boolean {
    return job.id !== this.#job.id && job.priority <= this.#job.priority - 10;
  }

  #nodes(): number[] {
    return Array.from({ length: this.#store.nodes.slotEnd }, (_, slot) => slot);
  }

  #fits(node: number, wanted: Usage, without: readonly Tenant[]): boolean {
    const resources = this.#store.nodes.at(node)?.nodeResources;
    const staying = this.#tenants.filter((tenant) => tenant.node === node && !without.includes(tenant));
    const usages = [...staying.map(({ usage }) => usage), wanted];
    const sum = (read: (usage: Usage) => number): number => usages.reduce((total, usage) => total + read(usage), 0);
    const ports = usages.flatMap((usage) => usage.ports.map(({ value }) => value));
    // All cores are alike, so only their number matters.
    const cores = sum((usage) => usage.cores?.length ?? 0);
    return (
      cores <= (resources?.cpu.reservableCpuCores?.length ?? 0) &&
      sum(({ cpuMhz }) => cpuMhz) <= (resources?.cpu.cpuShares ?? 0) &&
      sum(({ memoryMib }) => memoryMib) <= (resources?.memory.memoryMb ?? 0) &&
      new Set(ports).size === ports.length
    );
  }
}

const MHZ_PER_CORE = 1000;

/** Creates a node with four cores of 1000 MHz. */
function nodeWithCores(number: number): Node {
  const node = sampleNode(number);
  const cpu = { cpuShares: 4 * MHZ_PER_CORE, totalCpuCores: 4, reservableCpuCores: [0, 1, 2, 3] };
  return { ...node, nodeResources: { ...(node.nodeResources as NodeResources), cpu } };
}

const types = ["service", "batch", "system", "sysbatch"] as const;

function randomGroup(random: Prng, isSystem: boolean): TaskGroup {
  const cores = random.below(4) === 0 ? 1 + random.below(3) : 0;
  const cpu = cores > 0 ? 0 : 10 + random.below(2000);
  const resources = empty(Resources, { cpu, cores, memoryMb: 100 + random.below(5000) });
  const port = { label: "http", value: 8080, to: 0, hostNetwork: "default", ignoreCollision: false };
  const networks = random.below(4) === 0 ? [empty(NetworkResource, { mode: "host", reservedPorts: [port] })] : null;
  return sampleGroup({ count: isSystem ? 1 : 1 + random.below(4), tasks: [sampleTask({ resources })], networks });
}

function randomJob(random: Prng, number: number): Job {
  const type = types[random.below(types.length)] as Job["type"];
  const isSystem = type === "system" || type === "sysbatch";
  const taskGroups = [randomGroup(random, isSystem)];
  return sampleJob({ id: `job-${number}`, priority: 1 + random.below(100), type, taskGroups });
}

function faultsOf(store: Store, job: Job, decision: Decision): string[] {
  const model = new EvictionModel(store, job, new Set(decision.stopped.map(({ slot }) => slot)));
  const isSystem = job.type === "system" || job.type === "sysbatch";
  // A system job must run on each node, so it may evict on one node even though another has room.
  const ofPlacements = decision.placed
    .flatMap(({ placements }) => placements)
    .flatMap((placement) => model.place(placement))
    .filter((fault) => !isSystem || fault !== "evicts although there is room");
  const [group] = job.taskGroups as [TaskGroup];
  const { cpu = 0, memoryMb = 0, cores: count = 0 } = group.tasks?.[0]?.resources ?? {};
  const ports = (group.networks?.[0]?.reservedPorts ?? []).map(({ value }) => ({ hostIp: "", value }));
  const isWaiting = !isSystem && (decision.queued.get(group.name) ?? 0) > 0;
  const cores = Array.from({ length: count }, (_, core) => core);
  const usage = { cpuMhz: cpu + count * MHZ_PER_CORE, memoryMib: memoryMb, diskMib: 0, ports, cores };
  const waitsNeedlessly = isWaiting && model.couldPlace(usage);
  return [...ofPlacements, ...(waitsNeedlessly ? ["waits needlessly"] : [])];
}

/** Schedules evicted jobs again until none is left. Returns the number of evaluations. */
function settle(book: RegionBook, describe: string): number {
  for (let count = 0; ; count++) {
    const [next] = [...book.store.openEvaluations()];
    if (!next) return count;
    expect(next, describe).toMatchObject({ triggeredBy: "preemption", status: "pending" });
    const job = book.store.job("default", next.jobId) as Job;
    expect(faultsOf(book.store, job, book.decide(next)), `${describe}, ${job.id} again`).toEqual([]);
    book.run(next);
    const evaluations = [{ ...next, status: "complete" as const }];
    book.apply({ name: "evaluationUpdate", payload: { evaluations } });
  }
}

describe("evictions agree with a slow model", () => {
  test("in 60 random clusters, and do not cascade forever", () => {
    let evictions = 0;
    for (let seed = 1; seed <= 60; seed++) {
      const random = new Prng(seed);
      const book = regionBook(Array.from({ length: 1 + random.below(6) }, (_, at) => nodeWithCores(at + 1)));
      const known = defaultSchedulerConfiguration();
      const everyone = { serviceSchedulerEnabled: true, batchSchedulerEnabled: true, sysBatchSchedulerEnabled: true };
      const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, ...everyone } };
      book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
      for (let number = 1; number <= 12; number++) {
        const job = randomJob(random, number);
        const description = `seed ${seed}, ${job.id}`;
        book.register(job);
        expect(faultsOf(book.store, job, book.decide({ jobId: job.id })), description).toEqual([]);
        book.run({ jobId: job.id });
        const again = settle(book, description);
        expect(again, description).toBeLessThan(100);
        evictions += again;
      }
    }
    expect(evictions).toBeGreaterThan(200);
  });
});
