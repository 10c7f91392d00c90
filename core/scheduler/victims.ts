import { defaultSchedulerConfiguration, type Job } from "#core/model";
import { type GroupVersion, type Store, type Usage, UsageChanges } from "#core/store";
import { isWindingDown } from "./absence.ts";
import { type DeviceNeeds, freeAfter } from "./devices.ts";
import type { Fit } from "./fit.ts";

/** A job may only preempt jobs whose priority is lower by at least this much. */
const PRIORITY_GAP = 10;
/**
 * The maximum number of allocations that are evicted for one new allocation. The limit is needed because the new
 * allocation stores their ids.
 */
const VICTIMS_MAX = 100;
/** The penalty that is added to `Victim.distance` for each eviction beyond a group's `migrate.max_parallel`. */
const CROWD_PENALTY = 50;

/** Returns the highest priority that this job may preempt, or 0 if the region's settings disable preemption for it. */
export function evictablePriority({ schedulerConfiguration }: Store, { type, priority }: Job): number {
  const { preemptionConfig: allowed } = schedulerConfiguration ?? defaultSchedulerConfiguration();
  const isAllowed =
    (type === "system" && allowed.systemSchedulerEnabled) ||
    (type === "sysbatch" && allowed.sysBatchSchedulerEnabled) ||
    (type === "batch" && allowed.batchSchedulerEnabled) ||
    (type === "service" && allowed.serviceSchedulerEnabled);
  return isAllowed ? Math.max(0, priority - PRIORITY_GAP) : 0;
}

/**
 * Whether the allocations of another job may be evicted for this one. `priorityMax` is the evictable priority of this
 * job.
 */
export function mayEvict({ namespace, id }: Job, priorityMax: number, other: Job): boolean {
  return other.priority <= priorityMax && (other.namespace !== namespace || other.id !== id);
}

/** An allocation that may be evicted. */
export interface Victim {
  readonly slot: number;
  readonly usage: Usage;
  readonly priority: number;
  readonly version: GroupVersion;
  /** The distance between its resources and the missing ones. Among equal priorities, the lowest is evicted first. */
  distance: number;
}

export interface VictimContext {
  readonly store: Store;
  /** The job that needs the room. */
  readonly job: Job;
  /** The highest priority of an allocation that may be evicted. */
  readonly priorityMax: number;
  /** The changes of the plan so far, including its evictions. */
  readonly changes: UsageChanges;
  readonly isEvicted: (slot: number) => boolean;
  /** The number of allocations of each group that the plan evicts so far. */
  readonly crowds: ReadonlyMap<GroupVersion, number>;
}

/**
 * Chooses the allocations whose eviction lets the node run the group: those with the lowest priority first, and among
 * them the one whose resources are the closest to what is missing. Returns undefined if the node cannot run the group
 * in any case.
 */
export function chooseVictims(context: VictimContext, node: number, fit: Fit): readonly Victim[] | undefined {
  if (fit.refuseAgain(node)?.kind === "filtered") return undefined;
  // Never evict the writer of a volume to take the volume over. Priority entitles a job to resources, not to data.
  if (context.changes.busyVolume(node, fit.ask.usage)) return undefined;
  const search = new VictimSearch(context, node, fit);
  return search.run() ? search.necessary() : undefined;
}

/** The resources that the victims should still free. */
type Missing = Record<"cpuMhz" | "memoryMib" | "diskMib" | "devices", number>;

/** Chooses victims on one node: `run` adds them greedily until there is room, and `necessary` drops the excess. */
class VictimSearch {
  readonly #context: VictimContext;
  readonly #node: number;
  readonly #fit: Fit;
  readonly #trial: UsageChanges;
  readonly #chosen: Victim[] = [];
  readonly #crowds = new Map<GroupVersion, number>();
  readonly #missing: Missing;

  constructor(context: VictimContext, node: number, fit: Fit) {
    this.#context = context;
    this.#node = node;
    this.#fit = fit;
    this.#trial = new UsageChanges(context.store.nodes, context.changes);
    const { cpuMhz, memoryMib, diskMib } = fit.usageOn(node);
    this.#missing = { cpuMhz, memoryMib, diskMib, devices: 0 };
  }

  /** Simulates evictions until there is room. Returns false if even evicting every candidate is not enough. */
  run(): boolean {
    const { staticPorts, devices } = this.#fit;
    let left: Victim[] = [];
    for (const candidate of this.#candidates()) {
      // The holder of a needed static port is always evicted, because no other eviction can free that port.
      if (candidate.usage.ports.some(({ value }) => staticPorts.has(value))) this.#evict(candidate);
      else left.push(candidate);
    }
    if (staticPorts.size > 0 && !this.#hasPortsWithout(left)) return false;
    if (devices) {
      if (!this.#freeDevices(devices, left)) return false;
      left = left.filter((candidate) => !this.#chosen.includes(candidate));
    }
    return this.#evictUntil(() => this.#isEnough(), left);
  }

  /** Evicts holders of suitable devices until enough are free. Evicting other allocations would not help with that. */
  #freeDevices(devices: DeviceNeeds, candidates: readonly Victim[]): boolean {
    const node = this.#context.store.nodes.at(this.#node);
    if (!node) return false;
    const [usable, isFree] = [devices.usableOn(node), freeAfter(this.#trial, this.#node)];
    const holders = candidates.filter(({ usage }) => usage.devices?.some((instance) => usable.has(instance)));
    this.#missing.devices = devices.count - [...usable].filter(isFree).length;
    return this.#evictUntil(() => devices.fits(node, isFree), holders);
  }

  #evictUntil(isEnough: () => boolean, left: Victim[]): boolean {
    while (!isEnough()) {
      const next = this.#takeClosest(left);
      if (!next || this.#chosen.length === VICTIMS_MAX) return false;
      this.#evict(next);
    }
    return true;
  }

  /** Leaves out the chosen allocations that turned out to be unnecessary. The most important ones are spared first. */
  necessary(): readonly Victim[] {
    const mostImportantFirst = this.#chosen.toSorted(
      (one, other) => other.priority - one.priority || one.distance - other.distance,
    );
    return mostImportantFirst.filter(({ usage }) => {
      this.#trial.take(this.#node, usage);
      if (this.#isEnough()) return false;
      this.#trial.untake(this.#node, usage);
      return true;
    });
  }

  #hasPortsWithout(victims: readonly Victim[]): boolean {
    const changes = new UsageChanges(this.#context.store.nodes, this.#trial);
    for (const { usage } of victims) changes.free(this.#node, usage);
    return this.#fit.hasPorts(this.#node, changes);
  }

  #isEnough(): boolean {
    return this.#fit.fitsInto(this.#node, this.#trial);
  }

  #evict(victim: Victim): void {
    this.#chosen.push(victim);
    this.#trial.free(this.#node, victim.usage);
    this.#crowds.set(victim.version, (this.#crowds.get(victim.version) ?? 0) + 1);
    this.#missing.cpuMhz -= victim.usage.cpuMhz;
    this.#missing.memoryMib -= victim.usage.memoryMib;
    this.#missing.diskMib -= victim.usage.diskMib;
    this.#missing.devices -= victim.usage.devices?.length ?? 0;
  }

  /** Returns the allocations on the node that may be evicted. The least important ones come last. */
  #candidates(): Victim[] {
    const { store, job, priorityMax, isEvicted } = this.#context;
    const { allocations } = store;
    const found: Victim[] = [];
    for (const slot of allocations.ofNode(this.#node)) {
      if (!allocations.isLiveAt(slot) || isEvicted(slot)) continue;
      const version = allocations.versionAt(slot);
      const { priority } = version.job;
      if (!mayEvict(job, priorityMax, version.job)) continue;
      // An eviction would not end such an allocation any sooner, and its finished work would run again. One with a
      // single task never lingers, which saves decoding the states of most candidates.
      if ((version.group.tasks ?? []).length > 1 && isWindingDown(store, slot)) continue;
      found.push({ slot, usage: allocations.usageAt(slot), priority, version, distance: 0 });
    }
    return found.sort((one, other) => other.priority - one.priority);
  }

  /**
   * Among the candidates with the lowest priority, removes and returns the one that best matches the missing resources.
   */
  #takeClosest(left: Victim[]): Victim | undefined {
    const lowest = left.at(-1)?.priority;
    let best = left.length - 1;
    for (let at = best; at >= 0; at--) {
      const candidate = left[at] as Victim;
      if (candidate.priority !== lowest) break;
      candidate.distance = distanceOf(this.#missing, candidate.usage) + this.#crowdPenalty(candidate.version);
      if (candidate.distance < (left[best] as Victim).distance) best = at;
    }
    const [last, chosen] = [left.pop(), left[best]];
    if (last === undefined || chosen === undefined) return last;
    left[best] = last;
    return chosen;
  }

  /** Returns the penalty for evicting more allocations of a group than its `migrate.max_parallel` allows. */
  #crowdPenalty(version: GroupVersion): number {
    const max = version.group.migrate?.maxParallel ?? 0;
    const count = (this.#context.crowds.get(version) ?? 0) + (this.#crowds.get(version) ?? 0);
    return max > 0 && count >= max ? CROWD_PENALTY * (count + 1 - max) : 0;
  }
}

/** Returns the distance between the resources of an allocation and those that are missing. */
function distanceOf(missing: Missing, usage: Usage): number {
  const part = (wanted: number, given: number): number => (wanted > 0 ? ((wanted - given) / wanted) ** 2 : 0);
  return Math.sqrt(
    part(missing.cpuMhz, usage.cpuMhz) +
      part(missing.memoryMib, usage.memoryMib) +
      part(missing.diskMib, usage.diskMib) +
      part(missing.devices, usage.devices?.length ?? 0),
  );
}
