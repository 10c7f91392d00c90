import type { Failure, TimerHandle } from "#core/base";
import { type HealthRow, isAgentRestarted, untilReported } from "#core/mesh";
import {
  type Answer,
  type CaRoots,
  parseHealth,
  parseRoots,
  type BlockingQuery,
  rootsQuery,
  type Watches,
} from "#integrations/consul";

/**
 * The grace period in which proxies can report their health after a Consul outage. They try five times a second, but on
 * a busy machine it may take several seconds until all have succeeded.
 */
const REPORT_MS = 10_000;
/** The time that programs have to register their services again after a Consul agent has lost its data. */
const REGISTER_MS = 20_000;

/** The time for which a proxy waits for the first answer from another datacenter. */
const REMOTE_WAIT_MS = 2_000;

/** Runs blocking queries with the token of one identity. */
type Watcher = Pick<Watches, "watch" | "timers">;

/** A Consul agent, as one identity sees it. */
export interface ConsulView {
  readonly watches: Watcher;
  readonly datacenter: string;
  /** Whether calls are allowed if no intention matches. It is used only if Consul's answers contain no default policy. */
  readonly defaultAllow: boolean;
}

/** Is notified when Consul becomes unreachable, and when it answers again. */
export interface WatchSetObserver {
  degraded(reason: Failure): void;
  recovered(): void;
}

/**
 * The blocking queries that one proxy sends to Consul, by name. The observer is notified once when any of
 * them fails, and once when all have recovered.
 */
export class WatchSet implements Disposable {
  readonly #watches: Watcher;
  readonly #observer: WatchSetObserver;
  readonly #changed: () => void;
  readonly #open = new Map<string, Disposable>();
  readonly #degraded = new Set<string>();
  /** The queries in the grace period after a Consul outage or restart, with the timers that end this period. */
  readonly #graceTimers = new Map<string, TimerHandle>();
  readonly #onGraceEnd = new Map<string, () => void>();
  /** The queries that have just recovered from an outage, until their first answer has been passed on. */
  readonly #justRecovered = new Set<string>();
  #isNotifyQueued = false;
  #isDisposed = false;

  /** `changed` is called once for all answers that arrive in one turn of the event loop. */
  constructor(watches: Watcher, observer: WatchSetObserver, changed: () => void) {
    this.#watches = watches;
    this.#observer = observer;
    this.#changed = changed;
  }

  has(name: string): boolean {
    return this.#open.has(name);
  }

  /**
   * Watches a query until it is no longer wanted. `take` receives the text of each answer, or undefined for status 404.
   * The failure of an optional query is not reported to the observer.
   */
  watch(
    name: string,
    blockingQuery: BlockingQuery,
    take: (text: string | undefined, answer: Answer) => void,
    { isOptional }: { readonly isOptional: boolean } = { isOptional: false },
  ): void {
    if (this.#open.has(name)) return;
    const watch = this.#watches.watch(blockingQuery, {
      changed: (answer) => {
        if (this.#isDisposed) return;
        take(answer.text, answer);
        this.#notifySoon();
      },
      degraded: (reason) => {
        if (isOptional || this.#degraded.has(name)) return;
        this.#degraded.add(name);
        if (this.#degraded.size === 1) this.#observer.degraded(reason);
      },
      recovered: () => {
        this.#justRecovered.add(name);
        queueMicrotask(() => this.#justRecovered.delete(name));
        this.#startGrace(name);
        this.#recovered(name);
      },
    });
    this.#open.set(name, watch);
  }

  /**
   * Watches the instances of a service. For a while after Consul was unreachable, or after the agent of an instance has
   * restarted, instances whose proxies have not had time to report keep their earlier state.
   */
  watchInstances(name: string, blockingQuery: BlockingQuery, take: (rows: readonly HealthRow[]) => void): void {
    if (this.#open.has(name)) return;
    let known: readonly HealthRow[] = [];
    let latest: readonly HealthRow[] = [];
    this.watch(name, blockingQuery, (text) => {
      latest = text === undefined ? [] : parseHealth(text);
      if (!this.#graceTimers.has(name) && isAgentRestarted(known, latest)) this.#startGrace(name);
      known = this.#graceTimers.has(name) ? untilReported(known, latest) : latest;
      take(known);
    });
    this.#onGraceEnd.set(name, () => {
      known = latest;
      take(known);
    });
  }

  /**
   * Like `watchInstances`, but for another datacenter. If that does not answer soon, it has no instances until it does,
   * so that its outage cannot hold up the configuration for this datacenter.
   */
  watchRemoteInstances(name: string, blockingQuery: BlockingQuery, take: (rows: readonly HealthRow[]) => void): void {
    if (this.#open.has(name)) return;
    const timer = this.#watches.timers.after(REMOTE_WAIT_MS, () => {
      take([]);
      this.#notifySoon();
    });
    this.watchInstances(name, blockingQuery, (rows) => {
      timer.cancel();
      take(rows);
    });
    const watch = this.#open.get(name);
    const stop = (): void => {
      timer.cancel();
      watch?.[Symbol.dispose]();
    };
    this.#open.set(name, { [Symbol.dispose]: stop });
  }

  /**
   * Watches a service that is registered with the agent. If the service is missing after an outage of the agent, it
   * counts as gone only after there was enough time to register it again.
   */
  watchService(name: string, blockingQuery: BlockingQuery, take: (text: string | undefined) => void): void {
    this.watch(name, blockingQuery, (text) => {
      this.#graceTimers.get(name)?.cancel();
      this.#graceTimers.delete(name);
      if (text !== undefined || !this.#justRecovered.has(name)) return take(text);
      const timer = this.#watches.timers.after(REGISTER_MS, () => {
        take(undefined);
        this.#notifySoon();
      });
      this.#graceTimers.set(name, timer);
    });
  }

  /** Watches the CA roots. An answer without any roots is ignored, so the known ones stay in use. */
  watchRoots(take: (roots: CaRoots) => void): void {
    this.watch("roots", rootsQuery, (text) => {
      const roots = parseRoots(text);
      if (roots) take(roots);
    });
  }

  /** Stops the queries whose names have this prefix and are not in `wanted`, and returns their names. */
  keepOnly(prefix: string, wanted: { has(name: string): boolean }): string[] {
    const gone = [...this.#open.keys()].filter((name) => name.startsWith(prefix) && !wanted.has(name));
    for (const name of gone) {
      this.#open.get(name)?.[Symbol.dispose]();
      this.#open.delete(name);
      this.#graceTimers.get(name)?.cancel();
      this.#graceTimers.delete(name);
      this.#onGraceEnd.delete(name);
      this.#recovered(name);
    }
    return gone;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const watch of this.#open.values()) watch[Symbol.dispose]();
    this.#open.clear();
    for (const timer of this.#graceTimers.values()) timer.cancel();
  }

  #startGrace(name: string): void {
    const onGraceEnd = this.#onGraceEnd.get(name);
    if (!onGraceEnd) return;
    this.#graceTimers.get(name)?.cancel();
    const timer = this.#watches.timers.after(REPORT_MS, () => {
      this.#graceTimers.delete(name);
      onGraceEnd();
      this.#notifySoon();
    });
    this.#graceTimers.set(name, timer);
  }

  #recovered(name: string): void {
    if (this.#degraded.delete(name) && this.#degraded.size === 0 && !this.#isDisposed) this.#observer.recovered();
  }

  #notifySoon(): void {
    if (this.#isNotifyQueued) return;
    this.#isNotifyQueued = true;
    queueMicrotask(() => {
      this.#isNotifyQueued = false;
      if (!this.#isDisposed) this.#changed();
    });
  }
}
