import { Semaphore, type TimerHandle, type Timers } from "#core/base";
import type { BlockingQuery } from "./blocking-query.ts";
import { SharedWatch, WAIT_MS, type WatchesOptions, type WatchObserver } from "./shared-watch.ts";

/**
 * The maximum number of queries that block at the same time. Each one holds a connection, and an agent closes
 * connections beyond 200.
 */
const BLOCKING_MAX = 100;
/**
 * The maximum number of running and cancelled queries together. Consul keeps counting the connection of a cancelled
 * query until the query's wait time has passed.
 */
const HELD_CONNECTIONS_MAX = 150;
/** Queries beyond the limits above are polled. This is the minimum interval between the polling rounds of an owner. */
const ROUND_MS = 1_000;
/** The maximum number of polls that run at the same time, in total and for one owner. */
const POLLS_MAX = 8;
const OWNER_POLLS_MAX = 2;

/** The queries that one owner observes. A query with several owners belongs to the share of each. */
interface Share {
  readonly blocking: Set<SharedWatch>;
  readonly polled: Set<SharedWatch>;
  readonly polls: Semaphore;
  isPolling: boolean;
  nextRound?: TimerHandle;
}

/**
 * Runs blocking queries. Observers of the same query share one request. If there are more queries than connections, the
 * remaining ones are polled, and their changes are noticed about a second later. The owners of the queries take turns in
 * polling, and get equal shares of the connections.
 */
export class Watches {
  readonly #options: WatchesOptions;
  readonly #watches = new Map<string, SharedWatch>();
  readonly #blocking = new Set<SharedWatch>();
  readonly #shares = new Map<string, Share>();
  readonly #polls = new Semaphore(POLLS_MAX);
  /** The times at which Consul frees the connections of cancelled queries. */
  #cancelledUntilMs: number[] = [];

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /**
   * Watches a query until the result is disposed. The observer receives the first answer, and later ones only if
   * their content differs. The owner is the party that asks, such as an allocation.
   */
  watch(blockingQuery: BlockingQuery, observer: WatchObserver, owner = ""): Disposable {
    const key = keyOf(blockingQuery);
    const watch = this.#watches.get(key) ?? this.#begin(key, blockingQuery);
    this.#join(watch, owner);
    watch.add(observer, owner);
    return {
      [Symbol.dispose]: () => {
        if (!watch.remove(observer)) return;
        if (!watch.owners.has(owner)) this.#leave(watch, owner);
        if (watch.owners.size === 0) this.#end(key, watch);
      },
    };
  }

  /** Timers for callers that act some time after an answer. */
  get timers(): Timers {
    return this.#options.timers;
  }

  get size(): number {
    return this.#watches.size;
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.stop();
    for (const { polled, nextRound } of this.#shares.values()) {
      polled.clear();
      nextRound?.cancel();
    }
    this.#watches.clear();
    this.#blocking.clear();
    this.#shares.clear();
  }

  #begin(key: string, blockingQuery: BlockingQuery): SharedWatch {
    const watch: SharedWatch = new SharedWatch(blockingQuery, this.#options, () => this.#handOver(watch));
    this.#watches.set(key, watch);
    if (this.#mayBlock()) this.#block(watch);
    return watch;
  }

  #end(key: string, watch: SharedWatch): void {
    watch.stop();
    this.#watches.delete(key);
    if (this.#blocking.delete(watch))
      this.#cancelledUntilMs.push(this.#options.clock.monotonicMs() + WAIT_MS + WAIT_MS / 16);
  }

  /** Adds a query to an owner's share, as blocking or polled according to its current mode. */
  #join(watch: SharedWatch, owner: string): void {
    const share = this.#shares.get(owner) ?? newShare();
    this.#shares.set(owner, share);
    const [to, from] = this.#blocking.has(watch) ? [share.blocking, share.polled] : [share.polled, share.blocking];
    from.delete(watch);
    to.add(watch);
    void this.#poll(share);
  }

  #leave(watch: SharedWatch, owner: string): void {
    const share = this.#shares.get(owner);
    if (share === undefined) return;
    share.blocking.delete(watch);
    share.polled.delete(watch);
    if (share.blocking.size + share.polled.size > 0) return;
    share.nextRound?.cancel();
    this.#shares.delete(owner);
  }

  #mayBlock(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    this.#cancelledUntilMs = this.#cancelledUntilMs.filter((untilMs) => untilMs > nowMs);
    return this.#blocking.size < Math.min(BLOCKING_MAX, HELD_CONNECTIONS_MAX - this.#cancelledUntilMs.length);
  }

  #block(watch: SharedWatch): void {
    this.#blocking.add(watch);
    for (const owner of watch.owners.keys()) this.#join(watch, owner);
    watch.start();
  }

  /** Finds the owner with the fewest blocking queries, and returns that count and one of the owner's polled queries. */
  #nextInLine(): { readonly watch: SharedWatch; readonly count: number } | undefined {
    let next: { readonly watch: SharedWatch; readonly count: number } | undefined;
    for (const { blocking, polled } of this.#shares.values()) {
      if (next && next.count <= blocking.size) continue;
      const watch = firstAtRest(polled);
      if (watch) next = { watch, count: blocking.size };
    }
    return next;
  }

  #promotePolled(): void {
    while (this.#mayBlock()) {
      const next = this.#nextInLine();
      if (next === undefined) return;
      this.#block(next.watch);
    }
  }

  /**
   * Gives the connection of a blocking query to an owner that has fewer connections, and returns whether it did. The
   * query is polled from then on. The handover happens between two requests, because Consul would keep counting the
   * connection of a cancelled request.
   */
  #handOver(watch: SharedWatch): boolean {
    const next = this.#nextInLine();
    if (next === undefined) return false;
    const owners = [...watch.owners.keys()];
    if (owners.some((owner) => (this.#shares.get(owner)?.blocking.size ?? 0) <= next.count + 1)) return false;
    this.#blocking.delete(watch);
    this.#block(next.watch);
    for (const owner of owners) this.#join(watch, owner);
    return true;
  }

  async #poll(share: Share): Promise<void> {
    if (share.isPolling || share.polled.size === 0) return;
    share.isPolling = true;
    const beganMs = this.#options.clock.monotonicMs();
    // A query that joins during the round is asked in the same round.
    for (const watch of share.polled) {
      if (!watch.isPollDue) continue;
      await new Promise<void>((begin) => share.polls.acquire(begin));
      await new Promise<void>((begin) => this.#polls.acquire(begin));
      void this.#pollInTurn(share, watch);
    }
    share.isPolling = share.polled.size > 0;
    if (!share.isPolling) return;
    const restMs = ROUND_MS - (this.#options.clock.monotonicMs() - beganMs);
    share.nextRound = this.#options.timers.after(Math.max(0, restMs), () => {
      share.isPolling = false;
      this.#promotePolled();
      void this.#poll(share);
    });
  }

  async #pollInTurn(share: Share, watch: SharedWatch): Promise<void> {
    try {
      if (share.polled.has(watch) && watch.isPollDue) await watch.poll();
    } finally {
      this.#polls.release();
      share.polls.release();
    }
  }
}

/**
 * Returns a query that is not being polled right now. A query must not start blocking during its poll, because the two
 * answers could arrive out of order.
 */
function firstAtRest(watches: ReadonlySet<SharedWatch>): SharedWatch | undefined {
  for (const watch of watches) if (!watch.isPolling) return watch;
  return undefined;
}

function newShare(): Share {
  return { blocking: new Set(), polled: new Set(), polls: new Semaphore(OWNER_POLLS_MAX), isPolling: false };
}

function keyOf({ path, query = {}, by, token }: BlockingQuery): string {
  return JSON.stringify([
    by,
    path,
    token?.reveal("authenticate"),
    Object.entries(query).toSorted(([left], [right]) => (left < right ? -1 : 1)),
  ]);
}
