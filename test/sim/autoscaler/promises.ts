/** The formulas of the section "How fast it is" in docs/autoscaling.md. */
import type { Scenario } from "./scenario.ts";

/** Returns the lowest and the highest count at which the group may rest under its steady load. */
export function targetRange(scenario: Scenario): readonly [lowest: number, highest: number] {
  const { kind, min, max, target, tolerance, low, noise, loadAt, steadyFrom } = scenario;
  const load = loadAt(steadyFrom);
  const [least, most] = [load * (1 - noise), load * (1 + noise)];
  const limited = (count: number): number => Math.min(max, Math.max(min, count));
  if (kind === "queue") return [limited(Math.ceil(load / target)), limited(Math.ceil(load / target))];
  if (kind === "target-value") {
    const highest = Math.ceil(most / target / (1 - Math.max(0.1, tolerance)));
    return [limited(Math.ceil(least / target / (1 + tolerance))), limited(highest)];
  }
  let [lowest, highest] = [min, max];
  while (lowest < max && least / Math.max(1, lowest) >= target) lowest++;
  while (highest > min && most / highest < low && most / Math.max(1, highest - 1) < 0.9 * target) highest--;
  return [lowest, highest];
}

/** Returns the seconds after which a steady load has brought the count from `count` into its range. */
export function promisedTime(scenario: Scenario, count: number): number {
  const { kind, plan, window, startDelay, trigger } = scenario;
  const [interval, cooldown, upCooldown] = [plan.intervalMs / 1000, plan.cooldownMs / 1000, plan.upCooldownMs / 1000];
  const [lowest, highest] = targetRange(scenario);
  const settling = startDelay + window + 2 * interval;
  if (kind === "threshold") {
    const steps = Math.max(0, lowest - count, count - highest);
    return window + steps * (settling + Math.max(cooldown, upCooldown) + (trigger + 1) * interval);
  }
  if (count < lowest) return window + Math.max(settling, upCooldown + interval);
  return window + settling + 2 * (cooldown + interval);
}
