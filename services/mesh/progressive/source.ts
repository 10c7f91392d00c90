import type { TimerHandle, Timers } from "#core/base";
import type { ProxyDefinition } from "#core/mesh";
import type { TrafficSplit } from "#core/native-mesh";
import type { MeshSnapshot } from "#integrations/envoy";
import type { Followed } from "#mesh/native";
import type { MeshSource, SourceObserver } from "#mesh/source";
import { type AppliedSplit, deploymentsIn, withSplits } from "./snapshot.ts";

/**
 * The first snapshot waits at most this long for the servers to send the splits. Meanwhile, an Envoy that was already
 * running keeps its weights.
 */
const FIRST_WAIT_MS = 15_000;
const DEPLOYMENTS_MAX = 64;

interface SplitPorts {
  /** Follows the splits of a deployment on the servers. */
  readonly follow: (deploymentId: string, changed: () => void) => Followed<readonly TrafficSplit[]>;
  /** Called after each change of `applied`. */
  readonly changed: () => void;
  readonly timers: Timers;
}

/**
 * Adds the splits of progressive deployments to the snapshots of one proxy, whichever provider they come from. It asks
 * the servers about a deployment only when it sees its instances, so other proxies cost the servers nothing.
 */
export class SplitSource implements MeshSource {
  /** The splits in the latest snapshot. */
  applied: readonly AppliedSplit[] = [];
  /** Whether the provider is unreachable. */
  isOutdated = false;
  readonly #source: MeshSource;
  readonly #ports: SplitPorts;
  readonly #followed = new Map<string, Followed<readonly TrafficSplit[]>>();
  #latest: MeshSnapshot | undefined;
  #firstWait: TimerHandle | "over" | undefined;

  constructor(source: MeshSource, ports: SplitPorts) {
    this.#source = source;
    this.#ports = ports;
  }

  watch(proxy: ProxyDefinition, observer: SourceObserver): Disposable {
    const watch = this.#source.watch(proxy, {
      changed: (snapshot) => {
        this.#latest = snapshot;
        this.#pass(observer);
      },
      degraded: (reason) => {
        this.isOutdated = true;
        observer.degraded(reason);
      },
      recovered: () => {
        this.isOutdated = false;
        observer.recovered();
      },
    });
    return { [Symbol.dispose]: () => this.#close(watch) };
  }

  #pass(observer: SourceObserver): void {
    if (!this.#latest) return;
    this.#follow(deploymentsIn(this.#latest), () => this.#pass(observer));
    if (this.#firstWait !== "over" && [...this.#followed.values()].some((each) => !each.value())) {
      this.#firstWait ??= this.#ports.timers.after(FIRST_WAIT_MS, () => {
        this.#endFirstWait();
        this.#pass(observer);
      });
      return;
    }
    this.#endFirstWait();
    if (this.#followed.size + this.applied.length === 0) return observer.changed(this.#latest);
    const splits = new Map([...this.#followed].map(([id, each]) => [id, each.value() ?? []]));
    const { snapshot, applied } = withSplits(this.#latest, splits);
    this.applied = applied;
    observer.changed(snapshot);
    this.#ports.changed();
  }

  /**
   * Follows the deployments in `seen`. Any other is followed until its split ends, because the split must keep requests
   * away from the old instances while they stop.
   */
  #follow(seen: ReadonlySet<string>, changed: () => void): void {
    for (const [id, followed] of this.#followed) {
      if (seen.has(id) || followed.value()?.length) continue;
      followed[Symbol.dispose]();
      this.#followed.delete(id);
    }
    for (const id of seen)
      if (!this.#followed.has(id) && this.#followed.size < DEPLOYMENTS_MAX)
        this.#followed.set(id, this.#ports.follow(id, changed));
  }

  #endFirstWait(): void {
    if (this.#firstWait !== "over") this.#firstWait?.cancel();
    this.#firstWait = "over";
  }

  #close(watch: Disposable): void {
    watch[Symbol.dispose]();
    this.#endFirstWait();
    for (const followed of this.#followed.values()) followed[Symbol.dispose]();
    this.#latest = undefined;
    this.applied = [];
    this.#ports.changed();
  }
}
