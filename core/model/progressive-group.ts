/** Says what the `progressive` block means for a group. */
import type { TaskGroup } from "./group.ts";
import type { Service } from "./service.ts";

/** Returns the service whose traffic a `progressive` block moves, unless it is missing or the choice is ambiguous. */
export function progressiveServiceOf({ services }: TaskGroup, named: string): Service | undefined {
  const found = (services ?? []).filter(({ name, connect }) => connect?.sidecarService && [name, ""].includes(named));
  return found.length === 1 ? found[0] : undefined;
}

/** Returns the share of the baseline. It equals that of the canaries, or the rest of the traffic if that is less. */
export function baselinePercentAt(canaryPercent: number): number {
  return Math.min(canaryPercent, Number((100 - canaryPercent).toFixed(2)));
}

/** Returns the numbers of instances for a step. No instance gets more requests than it would without a rollout. */
export function trialSizesAt(
  { count, update }: TaskGroup,
  canaryPercent: number,
): { readonly desiredCanaries: number; readonly desiredBaselines: number } {
  const sizeFor = (percent: number): number =>
    percent === 0 ? 0 : Math.max(update?.canary ?? 1, Math.ceil((count * percent) / 100));
  return { desiredCanaries: sizeFor(canaryPercent), desiredBaselines: sizeFor(baselinePercentAt(canaryPercent)) };
}
