import type { Clock } from "#core/base";
import type { Job } from "#core/model";
import { type PushedChanges, reportChecksum } from "#core/rpc";
import { type ChangeSet, jobOf, placementOf, servicesAt, type Store } from "#core/store";

type Push = (batch: PushedChanges) => void;

/** The maximum time that one turn of the event loop spends on sending changes to nodes. */
const SLICE_MS = 2;
/**
 * Changes are batched while at least this many evaluations wait. With such a backlog, a node is likely to get more
 * allocations soon, and sending a message costs several times as much as adding an allocation to one. The changes are
 * therefore delayed, by a time that grows with the number of queued nodes.
 */
const BACKLOG_EVALUATIONS = 32;
const GATHER_PER_NODE_MS = 1;
const GATHER_MAX_MS = 5000;
const RECHECK_MS = 50;

export interface PushesPorts {
  readonly store: () => Store;
  readonly clock: Clock;
  /** Calls `run` after all input that has already arrived. */
  readonly afterInput: (run: () => void) => void;
  readonly after: (delayMs: number, run: () => void) => void;
  /** The number of evaluations that wait for the scheduler. */
  readonly backlog?: () => number;
}

/** A watched node, and the changes that it has not been told about yet. */
interface Feed {
  readonly nodeId: string;
  watchers: readonly Push[];
  /** The state to which the slots refer. It is undefined while the feed is not in the queue. */
  store: Store | undefined;
  /** The slots of the changed allocations. A slot is taken out as soon as its allocation is removed. */
  changed: number[] | undefined;
  removed: string[] | undefined;
  queuedAtMs: number;
  /** The following feed in the queue. */
  next: Feed | undefined;
}

/** Sends each node its allocations: first the full list, and then every change that the servers make. */
export class Pushes {
  readonly #ports: PushesPorts;
  readonly #feeds = new Map<string, Feed>();
  /**
   * The head of the queue of feeds. The queue is a linked list, because a `Map` with this much turnover leaves garbage
   * that only a full collection frees.
   */
  #first: Feed | undefined;
  #last: Feed | undefined;
  #queued = 0;
  #isScheduled = false;

  constructor(ports: PushesPorts) {
    this.#ports = ports;
  }

  watch(nodeId: string, push: Push): Disposable {
    const feed = this.#feeds.get(nodeId) ?? newFeed(nodeId);
    this.#feeds.set(nodeId, feed);
    feed.watchers = feed.watchers.concat(push);
    push(this.#fullBatch(nodeId));
    return {
      [Symbol.dispose]: () => {
        feed.watchers = feed.watchers.filter((other) => other !== push);
        if (feed.watchers.length === 0 && this.#feeds.get(nodeId) === feed) this.#feeds.delete(nodeId);
      },
    };
  }

  /** Queues the changes for the affected nodes. A node is not told about changes that it reported itself. */
  changed({ allocations: changes }: ChangeSet): void {
    if (this.#feeds.size === 0) return;
    const store = this.#ports.store();
    const { allocations, nodes } = store;
    const nowMs = this.#ports.clock.monotonicMs();
    for (const { slot, event } of changes) {
      const feed = event === "client" ? undefined : this.#feeds.get(nodes.idAt(allocations.columns.node.get(slot)));
      if (!feed) continue;
      if (!feed.store) this.#enqueue(feed, store, nowMs);
      if (event === "deleted") {
        feed.changed = feed.changed?.filter((other) => other !== slot);
        (feed.removed ??= []).push(allocations.idAt(slot));
      } else if (feed.changed) feed.changed.push(slot);
      else feed.changed = [slot];
    }
    this.#schedule();
  }

  #enqueue(feed: Feed, store: Store, nowMs: number): void {
    feed.store = store;
    feed.queuedAtMs = nowMs;
    this.#queued++;
    if (this.#last) this.#last.next = feed;
    else this.#first = feed;
    this.#last = feed;
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#first) return;
    this.#isScheduled = true;
    this.#ports.afterInput(() => this.#pushSlice());
  }

  #pushSlice(): void {
    const { clock } = this.#ports;
    const endMs = clock.monotonicMs() + SLICE_MS;
    const jobs = new Map<Job, Job>();
    const dueMs = clock.monotonicMs() - this.#gatherMs;
    for (let feed = this.#first; feed; feed = this.#first) {
      if (feed.queuedAtMs > dueMs) return this.#ports.after(RECHECK_MS, () => this.#pushSlice());
      this.#queued--;
      this.#first = feed.next;
      if (!feed.next) this.#last = undefined;
      if (feed.watchers.length > 0) this.#push(feed, jobs);
      if (clock.monotonicMs() >= endMs) break;
    }
    this.#isScheduled = false;
    this.#schedule();
  }

  get #gatherMs(): number {
    const isBehind = (this.#ports.backlog?.() ?? 0) >= BACKLOG_EVALUATIONS;
    return isBehind ? Math.min(this.#queued * GATHER_PER_NODE_MS, GATHER_MAX_MS) : 0;
  }

  #push(feed: Feed, jobs: Map<Job, Job>): void {
    const store = this.#ports.store();
    // If a snapshot has replaced the state since the changes were queued, their slots are invalid, so send everything.
    const batch = feed.store === store ? changesOf(store, feed, jobs) : this.#fullBatch(feed.nodeId);
    feed.store = feed.changed = feed.removed = feed.next = undefined;
    for (const push of feed.watchers) push(batch);
  }

  #fullBatch(nodeId: string): PushedChanges {
    const store = this.#ports.store();
    const jobs = new Map<Job, Job>();
    const changed = store.allocations
      .ofNode(store.nodes.slotOf(nodeId))
      .map((slot) => pushed(store, slot, jobs, checksumAt(store, slot)));
    const { lastIndex: index, regionId, restoration } = store;
    const nodeRemovalIndex = store.nodeRemovals.indexOf(nodeId);
    return { index, isFull: true, regionId, restoreIndex: restoration.index, nodeRemovalIndex, changed, removed: [] };
  }
}

function newFeed(nodeId: string): Feed {
  return {
    nodeId,
    watchers: [],
    store: undefined,
    changed: undefined,
    removed: undefined,
    queuedAtMs: 0,
    next: undefined,
  };
}

function changesOf(store: Store, { changed: slots = [], removed = [] }: Feed, jobs: Map<Job, Job>): PushedChanges {
  const changed = (slots.length > 1 ? [...new Set(slots)] : slots).map((slot) => pushed(store, slot, jobs, null));
  return { index: store.lastIndex, isFull: false, regionId: store.regionId, changed, removed };
}

function checksumAt({ allocations }: Store, slot: number): number | null {
  if (!allocations.isLiveAt(slot)) return null;
  const health = allocations.healthAt(slot);
  return reportChecksum({
    details: allocations.bytes.get(allocations.columns.details.get(slot)),
    services: servicesAt(allocations, slot),
    isHealthy: health === "undecided" ? null : health === "healthy",
  });
}

/** Describes an allocation for its node. `jobs` remembers what `jobOf` has returned for each job. */
function pushed(
  store: Store,
  slot: number,
  jobs: Map<Job, Job>,
  checksum: number | null,
): PushedChanges["changed"][number] {
  const { allocations } = store;
  const { columns, bytes } = allocations;
  const placed = allocations.jobAt(slot);
  const job = jobs.get(placed) ?? jobOf(store, slot);
  jobs.set(placed, job);
  return {
    job,
    allocation: {
      id: allocations.idAt(slot),
      group: allocations.groupAt(slot),
      nameIndex: columns.nameIndex.get(slot),
      placement: placementOf(bytes.get(columns.own.get(slot))) ?? null,
      control: columns.control.get(slot) === 0 ? null : store.controlAt(slot),
      desiredStatus: allocations.desiredAt(slot),
      clientStatus: allocations.clientAt(slot),
      evalId: allocations.evaluationAt(slot),
      deploymentId: allocations.deployments.at(columns.deployment.get(slot)),
      createIndex: columns.createIndex.get(slot),
      allocModifyIndex: columns.allocModifyIndex.get(slot),
      createTimeMs: columns.createTimeMs.get(slot),
      modifyTimeMs: columns.modifyTimeMs.get(slot),
      reportChecksum: checksum,
    },
  };
}
