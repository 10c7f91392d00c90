import { Heap } from "#core/base";

/** The time at which `expire` next looks at a node, and the node's deadline, which is never earlier. */
interface Deadline {
  readonly nodeId: string;
  checkAtMs: number;
  atMs: number;
  /** Whether `postpone` has granted the time to reconnect since the last renewal. */
  hasGrace: boolean;
}

/**
 * The time by which each node must send its next heartbeat. A later deadline keeps its place in the heap until `expire`
 * reaches it, so most heartbeats only change a number. An earlier one leaves its old entry there, which `expire` skips.
 */
export class Heartbeats {
  readonly #deadlines = new Map<string, Deadline>();
  readonly #heap = new Heap<Deadline>((left, right) => left.checkAtMs < right.checkAtMs);

  get size(): number {
    return this.#deadlines.size;
  }

  renew(nodeId: string, deadlineMs: number): void {
    const known = this.#deadlines.get(nodeId);
    if (known) known.hasGrace = false;
    if (known && known.checkAtMs <= deadlineMs) return void (known.atMs = deadlineMs);
    const deadline = { nodeId, checkAtMs: deadlineMs, atMs: deadlineMs, hasGrace: false };
    this.#deadlines.set(nodeId, deadline);
    this.#heap.push(deadline);
  }

  has(nodeId: string): boolean {
    return this.#deadlines.has(nodeId);
  }

  forget(nodeId: string): void {
    this.#deadlines.delete(nodeId);
  }

  /**
   * Extends every deadline, to make up for a time in which this process could not receive heartbeats. A node gets
   * `graceMs` to reconnect only once until its next heartbeat, because repeated pauses would keep a dead node alive.
   */
  postpone(pauseMs: number, graceMs: number): void {
    for (const deadline of this.#deadlines.values()) {
      deadline.atMs += pauseMs + (deadline.hasGrace ? 0 : graceMs);
      deadline.hasGrace = true;
    }
  }

  /** Removes and returns up to `countMax` nodes that did not send a heartbeat in time. */
  expire(nowMs: number, countMax = Infinity): string[] {
    const expired: string[] = [];
    for (let next = this.#heap.peek(); next !== undefined && next.checkAtMs <= nowMs; next = this.#heap.peek()) {
      this.#heap.pop();
      if (this.#deadlines.get(next.nodeId) !== next) continue;
      if (next.atMs > next.checkAtMs) {
        next.checkAtMs = next.atMs;
        this.#heap.push(next);
        continue;
      }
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
