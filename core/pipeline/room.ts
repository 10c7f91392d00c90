import {
  codeOf,
  type Evaluation,
  isHeldByQuotaAlone,
  isSameVersion,
  type Job,
  nodeEligibilities,
  nodeStatuses,
  type TaskGroup,
} from "#core/model";
import { couldTake, evictablePriority } from "#core/scheduler";
import { type ChangeSet, groupUsage, type JobCounts, type Store } from "#core/store";

const READY = codeOf(nodeStatuses, "ready");
const ELIGIBLE = codeOf(nodeEligibilities, "eligible");

/**
 * At most this many nodes are examined for the waiting evaluations after one gain of room. Any further nodes are
 * assumed to have enough room.
 */
const CHECKS_MAX = 1000;

/** The nodes that gained room with one log entry. */
export interface RoomGain {
  readonly index: number;
  /** The slots of the nodes. */
  readonly nodes: ReadonlySet<number>;
  /** The jobs whose allocations have ended. */
  readonly jobs: ReadonlySet<JobCounts>;
}

/** Finds the nodes on which allocations have ended, and the nodes that have changed. */
export function roomGainOf(
  store: Store,
  { index, command, rows, allocations: changes }: ChangeSet,
): RoomGain | undefined {
  const { allocations, nodes } = store;
  const [gained, jobs] = [new Set<number>(), new Set<JobCounts>()];
  for (const { slot, event } of changes) {
    if (event === "deleted" || allocations.isLiveAt(slot)) continue;
    gained.add(allocations.columns.node.get(slot));
    jobs.add(allocations.versionAt(slot).jobCounts);
  }
  // A CSI volume that is new or has become free can be used on any node.
  const freesVolume = ({ slot }: (typeof changes)[number]): boolean =>
    allocations.versionAt(slot).hasCsiVolumes && !allocations.isLiveAt(slot);
  if (command === "csiVolumePut" || changes.some((each) => each.event !== "deleted" && freesVolume(each)))
    return { ...roomGainOfAll(store), jobs };
  for (const { table, namespace, id, kind } of rows) {
    const volume = table === "host_volumes" ? store.volumes.get(namespace, id) : undefined;
    const slot = table === "nodes" ? nodes.slotOf(id) : volume && nodes.slotOf(volume.nodeId);
    if (slot !== undefined) gained.add(slot);
    // The new settings may allow jobs to preempt less important ones.
    if (table === "scheduler_config") return roomGainOfAll(store);
    // A claim on a sticky volume was deleted, so the instance that it tied to one node may now run on any node.
    if (table === "host_volume_claims" && kind === "delete") return roomGainOfAll(store);
  }
  for (const slot of gained) if (!isOpen(store, slot)) gained.delete(slot);
  return gained.size + jobs.size > 0 ? { index, nodes: gained, jobs } : undefined;
}

/**
 * Treats every node that accepts allocations as if it had gained room. A new leader needs this, because it does not
 * know which nodes gained room before its term.
 */
export function roomGainOfAll(store: Store): RoomGain {
  const slots = Array.from({ length: store.nodes.slotEnd }, (_, slot) => slot);
  return { index: store.lastIndex, nodes: new Set(slots.filter((slot) => isOpen(store, slot))), jobs: new Set() };
}

/** Whether a node accepts new allocations. */
function isOpen({ nodes }: Store, slot: number): boolean {
  const { status, eligibility } = nodes.columns;
  return nodes.at(slot) !== undefined && status.get(slot) === READY && eligibility.get(slot) === ELIGIBLE;
}

interface Room {
  readonly cpuMhz: number;
  readonly memoryMib: number;
  readonly diskMib: number;
}

type NodesOfClass = ReadonlyMap<string, readonly number[]>;
/** The nodes of live allocations, by job and by the version that they run. */
type Residents = Map<JobCounts, Map<Job, number[]>>;

const NO_ROOM: Room = { cpuMhz: 0, memoryMib: 0, diskMib: 0 };

/**
 * Says which waiting evaluations are worth another attempt after nodes gained room. Without this check, a job that fits
 * nowhere would be scheduled again whenever any allocation ends.
 */
export class NewRoom {
  readonly #store: Store;
  readonly #jobs: ReadonlySet<JobCounts>;
  readonly #nodes: ReadonlySet<number>;
  readonly #nodesOfClass: NodesOfClass;
  /** The results of `#mostFor`, by priority. */
  readonly #most = new Map<number, Room>();
  #classes: readonly string[] | undefined;
  #residents: Residents | undefined;
  #checksLeft = CHECKS_MAX;

  constructor(store: Store, { nodes, jobs }: Pick<RoomGain, "nodes" | "jobs">) {
    this.#store = store;
    this.#jobs = jobs;
    this.#nodes = nodes;
    this.#nodesOfClass = byClass(store, nodes);
  }

  mayHelp(evaluation: Evaluation): boolean {
    const { namespace, jobId, failedTgAllocs: failed } = evaluation;
    const job = this.#store.job(namespace, jobId);
    const waiting = (job?.taskGroups ?? []).filter(
      ({ name }) => failed && Object.hasOwn(failed, name) && !isHeldByQuotaAlone(failed[name]),
    );
    // Because of constraints between a job's allocations, the end of one may also open up nodes other than its own.
    const isConstrained = waiting.some(({ name }) => (failed?.[name]?.nodesFiltered ?? 0) > 0);
    const counts = isConstrained ? this.#store.allocations.countsOf(namespace, jobId) : undefined;
    if (counts && this.#jobs.has(counts)) return true;
    const classes = (this.#classes ??= [...this.#nodesOfClass.keys()]);
    if (!job || waiting.length === 0) return classes.some((each) => mayUse(evaluation, each));
    const most = this.#mostFor(evictablePriority(this.#store, job));
    return waiting.some((group) => {
      // An updated job may free room by replacing its own allocations, which `most` does not include.
      const nodes = isEnough(most, groupUsage(group)) ? this.#nodesOfClass : this.#nodesToUpdate(job);
      for (const [computedClass, slots] of nodes ?? [])
        if (mayUse(evaluation, computedClass) && this.#hasRoomFor(job, group, slots)) return true;
      return false;
    });
  }

  #hasRoomFor(job: Job, group: TaskGroup, nodes: readonly number[]): boolean {
    return nodes.some((node) => --this.#checksLeft < 0 || couldTake(this.#store, job, group, node));
  }

  /**
   * Returns the nodes with new room on which an earlier version of the job may be running. Checking the other nodes
   * would only use up `CHECKS_MAX`.
   */
  #nodesToUpdate(job: Job): NodesOfClass | undefined {
    const counts = job.version > 0 ? this.#store.allocations.countsOf(job.namespace, job.id) : undefined;
    if (!counts || counts.liveAllocations === 0) return undefined;
    if (this.#nodes.size > CHECKS_MAX) return this.#nodesOfClass;
    this.#residents ??= residentsOf(this.#store, this.#nodes);
    const earlier = [...(this.#residents.get(counts) ?? [])].filter(([running]) => !isSameVersion(running, job));
    return byClass(this.#store, new Set(earlier.flatMap(([, nodes]) => nodes)));
  }

  /**
   * Returns the largest amount of each resource that any node offers, if allocations up to this priority may be
   * evicted.
   */
  #mostFor(priority: number): Room {
    const known = this.#most.get(priority);
    if (known) return known;
    const most = { ...NO_ROOM };
    for (const node of [...this.#nodesOfClass.values()].flat()) {
      const { cpuMhz, memoryMib, diskMib } = this.#roomOn(node, priority);
      most.cpuMhz = Math.max(most.cpuMhz, cpuMhz);
      most.memoryMib = Math.max(most.memoryMib, memoryMib);
      most.diskMib = Math.max(most.diskMib, diskMib);
    }
    this.#most.set(priority, most);
    return most;
  }

  /** Returns the free resources of a node, plus those of its allocations up to `priority`, which may be evicted. */
  #roomOn(node: number, priority: number): Room {
    const { columns } = this.#store.nodes;
    const taken = this.#store.nodes.prioritySumsAt(node).upTo(priority);
    return {
      cpuMhz: columns.cpuMhz.get(node) - columns.usedCpuMhz.get(node) + taken.cpuMhz,
      memoryMib: columns.memoryMib.get(node) - columns.usedMemoryMib.get(node) + taken.memoryMib,
      diskMib: columns.diskMib.get(node) - columns.usedDiskMib.get(node) + taken.diskMib,
    };
  }
}

function byClass(store: Store, nodes: Iterable<number>): NodesOfClass {
  const classes = new Map<string, number[]>();
  for (const slot of nodes) {
    const node = store.nodes.at(slot);
    if (node) append(classes, node.computedClass, slot);
  }
  return classes;
}

function residentsOf({ allocations }: Store, nodes: Iterable<number>): Residents {
  const residents: Residents = new Map();
  for (const node of nodes) {
    for (const slot of allocations.ofNode(node)) {
      if (!allocations.isLiveAt(slot)) continue;
      const { job, jobCounts } = allocations.versionAt(slot);
      const versions = residents.get(jobCounts) ?? new Map<Job, number[]>();
      if (versions.size === 0) residents.set(jobCounts, versions);
      append(versions, job, node);
    }
  }
  return residents;
}

function append<Key>(lists: Map<Key, number[]>, key: Key, node: number): void {
  const known = lists.get(key);
  if (known) known.push(node);
  else lists.set(key, [node]);
}

function isEnough(room: Room, usage: Room): boolean {
  return room.cpuMhz >= usage.cpuMhz && room.memoryMib >= usage.memoryMib && room.diskMib >= usage.diskMib;
}

function mayUse(evaluation: Evaluation, computedClass: string): boolean {
  return evaluation.escapedComputedClass || evaluation.classEligibility?.[computedClass] !== false;
}
