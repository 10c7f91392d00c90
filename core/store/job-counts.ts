import { type ClientStatus, clientStatuses, type DesiredStatus, desiredStatuses, hasEnded } from "#core/model";

const CLIENTS = clientStatuses.length;
const RUN = desiredStatuses.indexOf("run");
const ENDED = clientStatuses.map((status) => hasEnded(status));

/** The number of allocations of a task group in each combination of statuses. */
export class GroupCounts {
  readonly #counts = new Int32Array(desiredStatuses.length * CLIENTS);

  add(desired: number, client: number, change: number): void {
    const at = desired * CLIENTS + client;
    this.#counts[at] = (this.#counts[at] as number) + change;
  }

  /** The number of allocations that run or should run. */
  get live(): number {
    return clientStatuses.reduce((sum, client) => sum + (hasEnded(client) ? 0 : this.of("run", client)), 0);
  }

  of(desired: DesiredStatus, client: ClientStatus): number {
    return this.#counts[desiredStatuses.indexOf(desired) * CLIENTS + clientStatuses.indexOf(client)] as number;
  }
}

/**
 * Counts that answer questions about a job without visiting its allocations and evaluations. The store updates them
 * with every write. Snapshots do not contain them; a restore computes them again.
 */
export class JobCounts {
  readonly namespace: string;
  readonly jobId: string;
  readonly groups = new Map<string, GroupCounts>();
  allocations = 0;
  /** The number of allocations that run or should run. */
  liveAllocations = 0;
  evaluations = 0;
  /** The number of evaluations that wait or are being processed. */
  openEvaluations = 0;
  /** The number of evaluations that wait for room. */
  blockedEvaluations = 0;
  /**
   * The slot of the allocation that has last reported news while it was already running, such as the restart of a task.
   * This is only a hint for readers: a restore does not bring it back, and the slot may have been reused.
   */
  lastRestlessSlot: number | undefined;

  constructor(namespace: string, jobId: string) {
    this.namespace = namespace;
    this.jobId = jobId;
  }

  group(name: string): GroupCounts {
    const known = this.groups.get(name);
    if (known) return known;
    const counts = new GroupCounts();
    this.groups.set(name, counts);
    return counts;
  }

  /** Adds allocations to the counts, or removes them if `change` is negative. The statuses are given as codes. */
  countAllocation(group: GroupCounts, desired: number, client: number, change: number): void {
    group.add(desired, client, change);
    this.allocations += change;
    if (isLive(desired, client)) this.liveAllocations += change;
  }
}

/** Whether an allocation with these status codes uses resources of its node. */
export function isLive(desired: number, client: number): boolean {
  return desired === RUN && !ENDED[client];
}
