import type { Evaluation } from "#core/model";
import { type QuotaAccount, rowKey, RowTable, type Store } from "#core/store";

/**
 * The blocked evaluations that wait for a quota. Only as many are woken as the quota has room for. Otherwise, whenever
 * one dispatched job finished, all the waiting ones would be scheduled again.
 */
export class QuotaWaiters {
  /**
   * The queues of each quota. Waiters with the same namespace and needs share a sorted queue, so the search can stop at
   * the first one that does not fit.
   */
  readonly #byQuota = new Map<string, Map<string, RowTable<Evaluation>>>();
  /** The quotas to check again: a waiter has just arrived, or one that was woken might leave its share unused. */
  readonly #unsettled = new Set<string>();

  add(evaluation: Evaluation): void {
    const name = evaluation.quotaLimitReached;
    if (name === "") return;
    const queues = this.#byQuota.get(name) ?? new Map<string, RowTable<Evaluation>>();
    const queue = queues.get(queueKey(evaluation)) ?? new RowTable<Evaluation>();
    queue.set(orderKey(evaluation), evaluation);
    this.#byQuota.set(name, queues.set(queueKey(evaluation), queue));
    this.#unsettled.add(name);
  }

  delete(evaluation: Evaluation): void {
    const queues = this.#byQuota.get(evaluation.quotaLimitReached);
    const queue = queues?.get(queueKey(evaluation));
    queue?.delete(orderKey(evaluation));
    if (queue?.size === 0) queues?.delete(queueKey(evaluation));
    if (queues?.size === 0) this.#byQuota.delete(evaluation.quotaLimitReached);
  }

  chooseAgain(store: Store, isThorough: boolean): Evaluation[] {
    const names = [...(isThorough ? this.#byQuota.keys() : this.#unsettled)];
    return names.flatMap((name) => this.choose(store, name, isThorough));
  }

  /**
   * Chooses the waiters that fit into a quota, by priority and then by age. Unless `isThorough` is set, it skips those
   * that were evaluated after the usage last changed.
   */
  choose({ quotas }: Store, name: string, isThorough = false): Evaluation[] {
    this.#unsettled.delete(name);
    const [quota, queues] = [quotas.named(name), [...(this.#byQuota.get(name)?.values() ?? [])]];
    if (!quota || queues.length === 0) return queues.flatMap((queue) => [...queue.values()]);
    const room = new Map(quota.meters.map((meter, at) => [meter.name, meter.limit - (quota.used[at] ?? 0)]));
    const changeIndex = isThorough ? Infinity : quota.modifyIndex;
    const chosen = queues
      .flatMap((queue) => headOf(queue, quota, new Map(room), changeIndex))
      .sort((one, other) => other.priority - one.priority || one.createIndex - other.createIndex)
      .filter((waiter) => takeShare(quota, room, waiter));
    if (chosen.length > 0) this.#unsettled.add(name);
    return chosen;
  }
}

function queueKey({ namespace, quotaNeeded }: Evaluation): string {
  return rowKey(namespace, JSON.stringify(quotaNeeded));
}

function orderKey({ priority, createIndex, id }: Evaluation): string {
  return rowKey(String(Number.MAX_SAFE_INTEGER - priority), String(createIndex).padStart(16, "0"), id);
}

/** Returns the waiters of a queue that would fit if no other queue took any of the room. */
function headOf(
  queue: RowTable<Evaluation>,
  quota: QuotaAccount,
  room: Map<string, number>,
  changeIndex: number,
): Evaluation[] {
  const head: Evaluation[] = [];
  for (const waiter of queue.values()) {
    if (waiter.snapshotIndex >= changeIndex) continue;
    if (!takeShare(quota, room, waiter)) break;
    head.push(waiter);
  }
  return head;
}

/**
 * Subtracts the needs of a waiter from `room`, and returns true, if the waiter is worth waking. A waiter whose
 * namespace no longer uses the quota is always woken and takes nothing.
 */
function takeShare(quota: QuotaAccount, room: Map<string, number>, { namespace, quotaNeeded }: Evaluation): boolean {
  if (!quota.namespaces.has(namespace)) return true;
  const needs = Object.entries(quotaNeeded ?? {});
  if (!needs.some(([resource, amount]) => amount <= (room.get(resource) ?? Infinity))) return false;
  for (const [resource, amount] of needs) room.set(resource, (room.get(resource) ?? Infinity) - amount);
  return true;
}
