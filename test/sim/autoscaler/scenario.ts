import type { ScalingCheck, ScalingPlan, Strategy } from "#core/autoscaler";
import type { Prng } from "#core/base";

/** A policy, a group and its load. All times are in seconds. */
export interface Scenario {
  readonly kind: "target-value" | "threshold" | "queue";
  readonly plan: ScalingPlan;
  readonly min: number;
  readonly max: number;
  /** The value of each allocation at which the group grows. */
  readonly target: number;
  /** The tolerance of `target-value`. */
  readonly tolerance: number;
  /** The value below which `threshold` shrinks the group. */
  readonly low: number;
  readonly trigger: number;
  /** The largest relative error of a measurement. */
  readonly noise: number;
  readonly window: number;
  /** The age of each measurement, which is at most `window`. */
  readonly lag: number;
  /** The longest time until a new allocation runs. */
  readonly startDelay: number;
  /** Whether each change begins a deployment, which lasts until the new allocations run. */
  readonly hasDeployments: boolean;
  /** The time from which the load no longer changes. */
  readonly steadyFrom: number;
  readonly loadAt: (time: number) => number;
}

export function drawScenario(random: Prng): Scenario {
  const between = (low: number, high: number): number => low + random.fraction() * (high - low);
  const oneOf = <T>(...choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const kind = oneOf<Scenario["kind"]>("target-value", "target-value", "target-value", "threshold", "queue");
  const interval = oneOf(5, 10, 30);
  const upTo = (intervals: number): number => random.below(intervals * interval + 1);
  const [isQueue, min] = [kind === "queue", oneOf(0, 0, 1, 2)];
  const max = min + 1 + random.below(kind === "threshold" ? 10 : oneOf(5, 30, 200));
  const target = isQueue ? 1 + random.below(10) : between(20, 90);
  const window = isQueue ? 0 : upTo(6);
  const steadyFrom = (10 + random.below(25)) * interval;
  const level = (): number => (random.below(8) === 0 ? 0 : Math.round(between(0, 1.2) * max * target));
  const rules = { kind, target, window, tolerance: oneOf(0, 0.01, 0.01, 0.2), low: target * between(0.2, 0.85) };
  const trigger = 1 + random.below(3);
  const timing = { intervalMs: interval * 1000, cooldownMs: upTo(8) * 1000, upCooldownMs: upTo(oneOf(0, 8)) * 1000 };
  return {
    ...rules,
    plan: { ...timing, isDryRun: false, insists: false, checks: checksOf({ ...rules, trigger }) },
    min,
    max,
    trigger,
    noise: isQueue ? 0 : oneOf(0.01, 0.05, 0.05),
    lag: random.below(window + 1),
    startDelay: upTo(6),
    hasDeployments: oneOf(true, false),
    steadyFrom,
    loadAt: curveOf(oneOf("steps", "ramps", "waves"), Array.from({ length: 2 + random.below(8) }, level), steadyFrom),
  };
}

/** Returns a load that passes through the levels, and stays at the last one from `steadyFrom` on. */
function curveOf(shape: string, levels: readonly number[], steadyFrom: number): Scenario["loadAt"] {
  return (time) => {
    const position = Math.min(1, Math.max(0, time / steadyFrom)) * (levels.length - 1);
    const [from = 0, to = from] = [levels[Math.floor(position)], levels[Math.floor(position) + 1]];
    const part = position % 1;
    const share = shape === "steps" ? 0 : shape === "ramps" ? part : (1 - Math.cos(3 * Math.PI * part)) / 2;
    return Math.round(from + (to - from) * share);
  };
}

function checksOf(
  rules: Pick<Scenario, "kind" | "target" | "tolerance" | "low" | "trigger" | "window">,
): ScalingCheck[] {
  const { kind, target, tolerance, low, trigger, window } = rules;
  const query: ScalingCheck["query"] =
    kind === "queue"
      ? { kind, queue: "open_dispatches", jobId: "work" }
      : {
          kind: "prometheus",
          source: "prometheus",
          text: "load",
          windowMs: window * 1000,
          offsetMs: 0,
          isRange: false,
        };
  const strategies: Strategy[] =
    kind === "threshold"
      ? [
          { kind, lower: target, upper: Infinity, trigger, action: "delta", amount: 1 },
          { kind, lower: -Infinity, upper: low, trigger, action: "delta", amount: -1 },
        ]
      : [{ kind: "target-value", target, threshold: tolerance, maxUp: Infinity, maxDown: Infinity }];
  return strategies.map((strategy) => ({ name: "load", group: "load", failsOnError: false, query, strategy }));
}
