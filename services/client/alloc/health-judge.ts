import type { Clock } from "#core/base";
import { type AllocMachine, type Health, judgeHealth } from "#core/runner";
import type { Ages } from "./ages.ts";
import type { GroupInJob } from "./contract.ts";
import type { NamedTimers } from "./named-timers.ts";
import { healthRulesOf } from "./rules.ts";
import type { AllocServices } from "./services.ts";

/** The judge waits in steps of this length, because one long timer would miss a pause that ends before it is due. */
const STEP_MS = 1000;
/** If a step takes longer than this, the agent was suspended or blocked. */
const PAUSE_MS = 2000;

interface HealthJudgePorts {
  readonly clock: Clock;
  readonly timers: NamedTimers;
  readonly ages: Ages;
  readonly machine: AllocMachine;
  readonly services: AllocServices;
  /** Called when it is time to judge again. */
  readonly due: () => void;
}

/**
 * Judges the health of an allocation, for which its deployment or a drain waits. Time in which the agent could run no
 * checks does not count towards `healthy_deadline`.
 */
export class HealthJudge {
  readonly #ports: HealthJudgePorts;
  #resumedAtMs = 0;
  /** The current wait for a verdict. `awakeAtMs` is the monotonic time at which the agent was last seen to run. */
  #wait = { beganAtMs: 0, awakeAtMs: 0, pausedMs: 0 };

  constructor(ports: HealthJudgePorts) {
    this.#ports = ports;
  }

  /** Begins the deadline again after a takeover, because the results of the earlier agent's checks are lost. */
  resume(): void {
    this.#resumedAtMs = this.#ports.clock.nowMs();
  }

  /** Returns the verdict, or undefined if there is none yet or none is needed. */
  judge(of: GroupInJob, mayHaveExited: () => boolean): Exclude<Health, { kind: "undecided" }> | undefined {
    const { clock, timers, ages, machine, services } = this.#ports;
    const { deploymentStatus } = of.allocation;
    const rules = healthRulesOf(of);
    timers.disarm("health");
    if (rules === null || rules.healthCheck === "manual") return undefined;
    if (typeof deploymentStatus?.healthy === "boolean" || machine.beganAtMs === 0) return undefined;
    const beganAtMs = Math.max(machine.beganAtMs, this.#resumedAtMs, deploymentStatus?.timestampMs ?? 0);
    if (beganAtMs !== this.#wait.beganAtMs) this.#wait = { beganAtMs, awakeAtMs: clock.monotonicMs(), pausedMs: 0 };
    this.#noteAwake();
    const checks = services.health(of.group, rules.healthCheck !== "task_states");
    const health = judgeHealth(machine.tasks, rules, beganAtMs, (at) => ages.ageMs(at), checks, this.#wait.pausedMs);
    if (health.kind === "undecided") {
      this.#waitUntil(clock.monotonicMs() + health.afterMs);
      return undefined;
    }
    // A task that only seems to run proves nothing. Its exit or its recovery leads to the next judgement.
    if (health.kind === "healthy" && mayHaveExited()) return undefined;
    ages.clear();
    return health;
  }

  #waitUntil(dueMs: number): void {
    const { clock, timers, due } = this.#ports;
    timers.arm("health", Math.min(STEP_MS, Math.max(0, dueMs - clock.monotonicMs())), () => {
      this.#noteAwake();
      if (clock.monotonicMs() >= dueMs) due();
      else this.#waitUntil(dueMs);
    });
  }

  /** A pause extends the deadline. If it began the deadline again, an agent that often stalls would never reach it. */
  #noteAwake(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const stepMs = nowMs - this.#wait.awakeAtMs;
    if (stepMs > PAUSE_MS) this.#wait.pausedMs += stepMs - STEP_MS;
    this.#wait.awakeAtMs = nowMs;
  }
}
