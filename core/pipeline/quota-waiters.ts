import type { Evaluation } from "#core/model";
import type { Store } from "#core/store";

/**
 * The blocked evaluations that wait for a quota. Only as many are woken as the quota has room for. Otherwise, the end of each
 * dispatched job would schedule all the others that are waiting.
 */
export class QuotaWaiters {
  readonly #byQuota = new Map<string, Set<Evaluation>>();
  /** The quotas that may have room for a waiter, because it has just arrived or because a woken one may not use its share. */
  readonly #unsettled = new Set<string>();

  add(evaluation: Evaluation): void {
    const name = evaluation.quotaLimitReached;
    if (name === "") return;
    this.#byQuota.set(name, (this.#byQuota.get(name) ?? new Set<Evaluation>()).add(evaluation));
    this.#unsettled.add(name);
  }

  delete(evaluation: Evaluation): void {
    const waiters = this.#byQuota.get(evaluation.quotaLimitReached);
    waiters?.delete(evaluation);
    if (waiters?.size === 0) this.#byQuota.delete(evaluation.quotaLimitReached);
  }

  chooseAgain(store: Store, isThorough: boolean): Evaluation[] {
    const names = [...(isThorough ? this.#byQuota.keys() : this.#unsettled)];
    return names.flatMap((name) => this.choose(store, name, isThorough));
  }

  /** Chooses by priority, and then by age. Unless `isThorough` is set, it skips waiters that have seen the present usage. */
  choose({ quotas }: Store, name: string, isThorough = false): Evaluation[] {
    this.#unsettled.delete(name);
    const [quota, waiters] = [quotas.named(name), [...(this.#byQuota.get(name) ?? [])]];
    if (!quota || waiters.length === 0) return waiters;
    const room = new Map(quota.meters.map((meter, at) => [meter.name, meter.limit - (quota.used[at] ?? 0)]));
    const chosen = waiters
      .filter(({ snapshotIndex }) => isThorough || snapshotIndex < quota.modifyIndex)
      .sort((one, other) => other.priority - one.priority || one.createIndex - other.createIndex)
      .filter((waiter) => !quota.namespaces.has(waiter.namespace) || takeShare(room, waiter));
    if (chosen.length > 0) this.#unsettled.add(name);
    return chosen;
  }
}

function takeShare(room: Map<string, number>, { quotaNeeded }: Evaluation): boolean {
  const needs = Object.entries(quotaNeeded ?? {});
  if (!needs.some(([resource, amount]) => amount <= (room.get(resource) ?? Infinity))) return false;
  for (const [resource, amount] of needs) room.set(resource, (room.get(resource) ?? Infinity) - amount);
  return true;
}
