import type { Random } from "#core/base";
import { formatDuration } from "#core/values";

/** Rules for restarting a task, from the `restart` block of a job. */
export interface RestartRules {
  readonly attempts: number;
  readonly intervalNs: number;
  readonly delayNs: number;
  readonly mode: "fail" | "delay";
  /** Whether a task is started again after it ended successfully. */
  readonly onSuccess: boolean;
}

/** The part of the tracker's state that survives a restart of the agent. */
export interface RestartCount {
  readonly count: number;
  readonly windowStartMs: number;
}

export type RestartDecision =
  | { readonly kind: "restart"; readonly delayNs: number; readonly reason: string }
  | { readonly kind: "complete" }
  | { readonly kind: "give-up"; readonly reason: string };

/** The way in which a task ended, as far as it matters for a restart. */
export type EndCause = "success" | "failure" | "unrecoverable" | "reboot" | "shortage";

const JITTER = 0.25;
/** The delay of the policy does not suit a start that waits for the node, because it may be zero or hours. */
const SHORTAGE_DELAY_NS = 10e9;

/** Counts restarts within an interval that begins with the first of them. */
export class RestartTracker {
  #count: number;
  #windowStartMs: number;

  constructor(restored?: RestartCount) {
    this.#count = restored?.count ?? 0;
    this.#windowStartMs = restored?.windowStartMs ?? 0;
  }

  get state(): RestartCount {
    return { count: this.#count, windowStartMs: this.#windowStartMs };
  }

  decide(rules: RestartRules, cause: EndCause, nowMs: number, random: Random): RestartDecision {
    // A reboot does not count against the policy, but the restart is still delayed. The servers may have replaced the
    // task while the machine was down, and the delay gives them time to tell this node.
    if (cause === "reboot")
      return { kind: "restart", delayNs: jittered(rules.delayNs, random), reason: "The machine was restarted" };
    if (cause === "shortage")
      return {
        kind: "restart",
        delayNs: jittered(SHORTAGE_DELAY_NS, random),
        reason: "Waiting for the node to recover",
      };
    if (cause === "success" && !rules.onSuccess) return { kind: "complete" };
    if (rules.attempts === 0) return { kind: "give-up", reason: "Policy allows no restarts" };
    if (cause === "unrecoverable") return { kind: "give-up", reason: "Error was unrecoverable" };
    this.#enter(rules, nowMs);
    if (this.#count > rules.attempts) return this.#exceeded(rules, nowMs, random);
    return { kind: "restart", delayNs: jittered(rules.delayNs, random), reason: "Restart within policy" };
  }

  #enter(rules: RestartRules, nowMs: number): void {
    const windowEndMs = this.#windowStartMs + rules.intervalNs / 1e6;
    if (this.#count === 0 || nowMs > windowEndMs || nowMs < this.#windowStartMs) {
      this.#count = 0;
      this.#windowStartMs = nowMs;
    }
    this.#count++;
  }

  #exceeded(rules: RestartRules, nowMs: number, random: Random): RestartDecision {
    if (rules.mode === "fail") {
      const interval = formatDuration(rules.intervalNs);
      const reason = `Exceeded allowed attempts ${rules.attempts} in interval ${interval} and mode is "fail"`;
      return { kind: "give-up", reason };
    }
    const restNs = Math.max(0, rules.intervalNs - (nowMs - this.#windowStartMs) * 1e6);
    const delayNs = Math.round(restNs) + jittered(rules.delayNs, random);
    return { kind: "restart", delayNs, reason: "Exceeded allowed attempts, applying a delay" };
  }
}

/** Returns `delayNs` plus up to a quarter, so that tasks that failed together do not all restart at the same moment. */
function jittered(delayNs: number, random: Random): number {
  return delayNs + Math.floor(delayNs * JITTER * random.fraction());
}
