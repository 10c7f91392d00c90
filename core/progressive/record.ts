/** Keeps the figures and verdicts that `deployment status` shows. */
import { type Notice, type Samples, samplesOf, type Tally } from "#core/canary";
import type { ProgressiveStep, StepSamples } from "#core/model";

export function messageOf({ kind, text }: Notice): string {
  return text === "" ? kind : `${kind}: ${text}`;
}

/** Records a verdict. A step that has passed keeps its verdict during the wait for approval, unless it fails then. */
export function stepsAfter(
  steps: readonly ProgressiveStep[],
  { kind, step, check }: Notice,
  isWaiting: boolean,
): readonly ProgressiveStep[] {
  if (kind === "skipped") return changed(steps, step, { verdict: "skipped", reason: "by command" });
  if (!check || (isWaiting && check.verdict !== "fail")) return steps;
  const { verdict, reason, canary, stable } = check;
  return changed(steps, step, { verdict, reason, canary: shown(canary), baseline: shown(stable) });
}

/** Records a failure that the requests of the callers do not show. */
export function withFailure(steps: readonly ProgressiveStep[], { step, text }: Notice): readonly ProgressiveStep[] {
  return changed(steps, step, { verdict: "fail", reason: text });
}

export function withSamples(
  steps: readonly ProgressiveStep[],
  step: number,
  { canary, stable }: { readonly canary: Tally; readonly stable: Tally },
): readonly ProgressiveStep[] {
  return changed(steps, step, { canary: shown(samplesOf(canary)), baseline: shown(samplesOf(stable)) });
}

function changed(steps: readonly ProgressiveStep[], step: number, change: Partial<ProgressiveStep>): ProgressiveStep[] {
  return steps.map((each, at) => (at === step ? { ...each, ...change } : each));
}

function shown({ completed, errors, p50Ms, p99Ms }: Samples): StepSamples {
  return { requests: completed, errors, p50Ms: p50Ms ?? null, p99Ms: p99Ms ?? null };
}
