import { shortId } from "#core/base";
import { addTallies, type CallerReading, emptyTally, type Tally, type VersionReading } from "#core/canary";
import type { CallerReport, Service, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { tallyOfCounts } from "./counts.ts";

/** Requests are counted separately for this many calling groups. All further groups share one count. */
const GROUPS_MAX = 32;
const OTHER_GROUPS = "other callers";
const NAMED_MAX = 3;
const REFUSAL_LENGTH_MAX = 300;
/** A proxy that has been silent for this long is forgotten. If its node is unreachable, it is still awaited. */
export const FORGET_MS = 30_000;
const LATE_MS = 5_000;

/**
 * Returns the pause between the reports of a proxy. It grows so that the leader gets at most about 500 reports a
 * second.
 */
export function reportPauseMs(proxies: number): number {
  return Math.min(Math.max(1_000, 2 * proxies), 60_000);
}

/** Whether the proxies of a group may call a service. Only the node can tell for sure, since routes may redirect calls. */
export function mayCall({ services }: TaskGroup, { name, provider }: Service): boolean {
  return (services ?? []).some(({ connect, provider: own }) => {
    const { upstreams, transparentProxy } = connect?.sidecarService?.proxy ?? {};
    const calls = transparentProxy ?? connect?.gateway?.ingress ?? upstreams?.some((to) => to.destinationName === name);
    return own === provider && Boolean(calls);
  });
}

interface Heard extends Omit<CallerReport, "canary" | "baseline"> {
  readonly atMs: number;
}

/** A summary of the latest reports of all callers. Each count of instances is the highest that any proxy sees. */
export interface CallersView {
  readonly count: number;
  /** The names of the proxies that have not acknowledged the shares. */
  readonly behind: readonly string[];
  /** Undefined if no proxy has reported recently. */
  readonly seen: Pick<CallerReport, "healthyCanaries" | "hiddenCanaries" | "healthyOthers" | "isOutdated"> | undefined;
  readonly readings: readonly CallerReading[];
}

/**
 * Collects the reports about one service in the leader's memory. The requests are added up by calling group, so the
 * cost of a verdict does not depend on the number of proxies.
 */
export class Callers {
  readonly #proxies = new Map<string, Heard>();
  readonly #groups = new Map<string, { readonly canary: Tally; readonly baseline: Tally }>();

  get size(): number {
    return this.#proxies.size;
  }

  add(group: string, { canary, baseline, ...report }: CallerReport, nowMs: number): void {
    const refusal = report.refusal.slice(0, REFUSAL_LENGTH_MAX).replace(/\p{C}/gu, " ");
    this.#proxies.set(`${report.allocId} ${report.service}`, { ...report, refusal, atMs: nowMs });
    const key = this.#groups.has(group) || this.#groups.size < GROUPS_MAX ? group : OTHER_GROUPS;
    const before = this.#groups.get(key);
    this.#groups.set(key, {
      canary: addTallies(before?.canary ?? emptyTally, tallyOfCounts(canary)),
      baseline: addTallies(before?.baseline ?? emptyTally, tallyOfCounts(baseline)),
    });
  }

  forgetGone({ allocations }: Store, pauseMs: number, nowMs: number): void {
    for (const [key, { allocId, atMs }] of this.#proxies) {
      const slot = allocations.slotOf(allocId);
      const isGone = slot === undefined || !allocations.isLiveAt(slot);
      if (isGone || nowMs - atMs > FORGET_MS + 2 * pauseMs) this.#proxies.delete(key);
    }
  }

  /** `unreachable` are the IDs of the allocations that may call the service, but whose nodes cannot report. */
  view(percent: number, unreachable: readonly string[], pauseMs: number, nowMs: number): CallersView {
    const all = [...this.#proxies.values()];
    const seen = seenBy(all.filter(({ atMs }) => nowMs - atMs <= LATE_MS + 2 * pauseMs));
    const known = new Set(unreachable.length > 0 ? all.map(({ allocId }) => allocId) : []);
    const silent = unreachable.filter((id) => !known.has(id));
    const late = all.filter(({ appliedPercent }) => appliedPercent !== percent);
    const behind = [...late.map(nameOf), ...silent.map((id) => `allocation ${shortId(id)}`)];
    const reading = (id: string, appliedPercent?: number, canary = emptyTally, baseline = emptyTally) => {
      const stable = { ...readingOf(baseline), healthy: seen?.healthyOthers };
      return { id, process: "", appliedPercent, refusal: undefined, canary: readingOf(canary), stable };
    };
    const refusing = late.find(({ refusal }) => refusal !== "");
    const readings = [
      ...[...this.#groups].map(([id, { canary, baseline }]) => reading(id, percent, canary, baseline)),
      ...behind.slice(0, NAMED_MAX).map((id) => reading(id)),
      ...(refusing ? [{ ...reading(nameOf(refusing)), refusal: refusing.refusal }] : []),
    ];
    return { count: all.length + silent.length, behind, seen, readings };
  }
}

function nameOf({ service, allocId }: Heard): string {
  return `${service} in allocation ${shortId(allocId)}`;
}

function seenBy(proxies: readonly Heard[]): CallersView["seen"] {
  if (proxies.length === 0) return undefined;
  const highest = (field: "healthyCanaries" | "hiddenCanaries" | "healthyOthers"): number =>
    proxies.reduce((most, proxy) => Math.max(most, proxy[field]), 0);
  return {
    healthyCanaries: highest("healthyCanaries"),
    hiddenCanaries: highest("hiddenCanaries"),
    healthyOthers: highest("healthyOthers"),
    isOutdated: proxies.some(({ isOutdated }) => isOutdated),
  };
}

/**
 * Converts a tally into a reading. `Window` computes the unanswered requests as `started - completed - active`, so they
 * are added to `started`.
 */
function readingOf({ unanswered, ...tally }: Tally): VersionReading {
  return { ...tally, started: tally.completed + unanswered, active: 0, healthy: undefined, ejected: 0 };
}
