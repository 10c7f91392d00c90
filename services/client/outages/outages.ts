import type { Clock, Logger } from "#core/base";
import type { Outage } from "#core/model";
import type { Reading } from "#core/telemetry";

const REASON_LENGTH_MAX = 300;
const displayNames = { consul: "Consul", vault: "Vault" };

interface Dependency {
  readonly labels: { readonly system: string; readonly cluster: string };
  readonly outage: Outage | undefined;
}

export class Outages {
  onChange: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #dependencies = new Map<string, Dependency>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Records why a cluster is unavailable, or that it works if `reason` is undefined. An outage keeps its first reason,
   * because every change makes the node register again.
   */
  set(system: keyof typeof displayNames, cluster: string, reason: string | undefined): void {
    const name = nameOf(system, cluster);
    const before = this.#dependencies.get(name)?.outage;
    if (before && reason !== undefined) return;
    const [labels, sinceMs] = [{ system, cluster }, this.#clock.nowMs()];
    const outage =
      reason === undefined ? undefined : { ...labels, sinceMs, reason: reason.slice(0, REASON_LENGTH_MAX) };
    this.#dependencies.set(name, { labels, outage });
    if (outage === before) return;
    if (outage) this.#logger.log("warn", `${name} is unavailable: ${outage.reason}`);
    else this.#logger.log("info", `${name} is available again`);
    this.onChange?.();
  }

  /** Forgets a cluster that the agent no longer needs, without logging that it is available again. */
  forget(system: keyof typeof displayNames, cluster: string): void {
    const name = nameOf(system, cluster);
    const outage = this.#dependencies.get(name)?.outage;
    this.#dependencies.delete(name);
    if (outage) this.onChange?.();
  }

  get all(): Outage[] {
    return [...this.#dependencies.values()].flatMap(({ outage }) => outage ?? []);
  }

  get gauges(): Reading[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#dependencies.values()].flatMap(({ labels, outage }) => [
      { name: "nomad.dependency.up", labels, value: outage ? 0 : 1 },
      {
        name: "nomad.dependency.outage_seconds",
        labels,
        value: Math.max(0, nowMs - (outage?.sinceMs ?? nowMs)) / 1000,
      },
    ]);
  }
}

function nameOf(system: keyof typeof displayNames, cluster: string): string {
  return `the ${displayNames[system]} cluster ${JSON.stringify(cluster)}`;
}
