import { type Clock, err, type Result } from "#core/base";

/** This is short, because the timer cannot be cancelled and delays the exit of the agent. */
const CHECK_MS = 100;
/** A write that takes less time than this is covered by the grace period of the node's heartbeat. */
const SLOW_MS = 500;

const stillWaiting = err("too_many", "the write is still waiting for the log", { hint: "try again" });

interface WaitingPorts {
  readonly clock: Clock;
  readonly after: (delayMs: number, run: () => void) => void;
  readonly heard: (nodeId: string) => number;
}

interface Wait {
  readonly nodeId: string;
  readonly onSlow: () => void;
  renewAtMs: number;
}

/**
 * Keeps nodes from counting as silent while they wait for a write. A node sends no heartbeats until its request has
 * succeeded. If the disk of the log stalls, the node would be marked as down as soon as the disk works again.
 */
export class WaitingNodes {
  readonly #ports: WaitingPorts;
  readonly #waits = new Set<Wait>();
  /** The latest write of each node whose caller has stopped waiting for it. */
  readonly #abandoned = new Map<string, Wait>();
  #isScheduled = false;

  constructor(ports: WaitingPorts) {
    this.#ports = ports;
  }

  /**
   * Waits for a write on behalf of a node. If the write fails, the request still counts as a sign of life. If it is slow
   * and `mayAbandon` agrees, the result is the failure `too_many`, and the write continues in the background.
   */
  during<T>(nodeId: string, write: Promise<Result<T>>, mayAbandon?: () => boolean): Promise<Result<T>> {
    return new Promise((resolve, reject) => {
      const onSlow = (): void => {
        if (!mayAbandon?.()) return;
        this.#waits.delete(wait);
        this.#abandoned.set(nodeId, wait);
        resolve(stillWaiting);
      };
      const wait = { nodeId, onSlow, renewAtMs: this.#ports.clock.monotonicMs() + SLOW_MS };
      this.#follow(wait, write).then(resolve, reject);
    });
  }

  hasAbandonedWrite(nodeId: string): boolean {
    return this.#abandoned.has(nodeId);
  }

  async #follow<T>(wait: Wait, write: Promise<Result<T>>): Promise<Result<T>> {
    const { nodeId } = wait;
    this.#waits.add(wait);
    this.#schedule();
    try {
      const written = await write;
      if (!written.ok) this.#ports.heard(nodeId);
      return written;
    } finally {
      this.#waits.delete(wait);
      if (this.#abandoned.get(nodeId) === wait) this.#abandoned.delete(nodeId);
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waits.size === 0) return;
    this.#isScheduled = true;
    this.#ports.after(CHECK_MS, () => this.#renew());
  }

  #renew(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const wait of this.#waits) {
      if (wait.renewAtMs > nowMs) continue;
      wait.renewAtMs = nowMs + this.#ports.heard(wait.nodeId) / 2;
      wait.onSlow();
    }
    this.#isScheduled = false;
    this.#schedule();
  }
}
