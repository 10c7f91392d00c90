import { Heap } from "#core/base";

interface Deadline {
  readonly nodeId: string;
  readonly atMs: number;
}

/**
 * The time by which each node must send its next heartbeat. A renewed deadline leaves its old entry in the heap, where
 * `expire` skips it.
 */
export class Heartbeats {
  readonly #deadlines = new Map<string, number>();
  readonly #heap = new Heap<Deadline>((left, right) => left.atMs < right.atMs);

  get size(): number {
    return this.#deadlines.size;
  }

  renew(nodeId: string, deadlineMs: number): void {
    this.#deadlines.set(nodeId, deadlineMs);
    this.#heap.push({ nodeId, atMs: deadlineMs });
  }

  has(nodeId: string): boolean {
    return this.#deadlines.has(nodeId);
  }

  forget(nodeId: string): void {
    this.#deadlines.delete(nodeId);
  }

  /** Extends every deadline, to make up for a time in which this process could not receive heartbeats. */
  postpone(byMs: number): void {
    for (const [nodeId, atMs] of this.#deadlines) this.renew(nodeId, atMs + byMs);
  }

  /** Removes and returns up to `countMax` nodes that did not send a heartbeat in time. */
  expire(nowMs: number, countMax = Infinity): string[] {
    const expired: string[] = [];
    for (let next = this.#heap.peek(); next !== undefined && next.atMs <= nowMs; next = this.#heap.peek()) {
      this.#heap.pop();
      if (this.#deadlines.get(next.nodeId) !== next.atMs) continue;
      this.#deadlines.delete(next.nodeId);
      if (expired.push(next.nodeId) === countMax) break;
    }
    return expired;
  }
}

export interface HeartbeatRules {
  readonly minTtlMs: number;
  /** The maximum number of heartbeats per second that all nodes of the region together should send. */
  readonly maxPerSecond: number;
}

/**
 * Returns the time that a node has until its next heartbeat. It grows with the number of nodes, so that the rate of
 * heartbeats in the region stays limited.
 */
export function heartbeatTtlMs(nodes: number, rules: HeartbeatRules): number {
  return Math.max(rules.minTtlMs, Math.ceil((nodes / rules.maxPerSecond) * 1000));
}
