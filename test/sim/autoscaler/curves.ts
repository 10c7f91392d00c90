/** Runs the autoscaler's decisions against simulated load, and checks what docs/autoscaling.md promises. */
import { type Measurement, Scaler } from "#core/autoscaler";
import { Prng } from "#core/base";
import type { SimArguments } from "../arguments.ts";
import { exitCodes, type SimOutput } from "../output.ts";
import { promisedTime, targetRange } from "./promises.ts";
import { drawScenario, type Scenario } from "./scenario.ts";

/** The number of evaluations for which a group is watched after its promised time. */
const WATCHED_EVALUATIONS = 30;

interface Change {
  readonly time: number;
  readonly from: number;
  readonly to: number;
  /** The start times of the allocations that did not run yet after the change. */
  readonly starts: readonly number[];
}

/** A group whose allocations take time to start. Allocations are stopped at once, the newest first. */
class Group {
  readonly changes: Change[];

  constructor(count: number) {
    this.changes = [{ time: -Infinity, from: count, to: count, starts: [] }];
  }

  get last(): Change {
    return this.changes.at(-1) as Change;
  }

  scale(time: number, to: number, startTime: () => number): void {
    const { to: from, starts } = this.last;
    const pending = starts.filter((start) => start > time);
    const kept = pending.slice(0, Math.max(0, pending.length - Math.max(0, from - to)));
    const added = Array.from({ length: Math.max(0, to - from) }, startTime);
    this.changes.push({ time, from, to, starts: [...kept, ...added] });
  }

  runningAt(time: number): number {
    const { to, starts } = this.changes.findLast((change) => change.time < time) as Change;
    return starts.reduce((running, start) => (start > time ? running - 1 : running), to);
  }
}

function measure(scenario: Scenario, group: Group, time: number, random: Prng): Measurement {
  const { kind, noise, lag, loadAt, steadyFrom } = scenario;
  if (time < steadyFrom && random.below(20) === 0) return { error: "the source is away" };
  const sharers = kind === "queue" ? 1 : Math.max(1, group.runningAt(time - lag));
  // A third of the errors are as large as they may be, because those are most likely to cause an oscillation.
  const error = noise * Math.max(-1, Math.min(1, 3 * random.fraction() - 1.5));
  return { values: [(loadAt(time - lag) / sharers) * (1 + error)], missing: 0 };
}

interface Run {
  readonly fault?: string;
  readonly changes: number;
  /** The share of the promised time that the group needed to reach its range. */
  readonly share: number;
}

function runCurve(seed: number): Run {
  const random = new Prng(seed);
  const scenario = drawScenario(random);
  const { plan, min, max, steadyFrom, window, startDelay, hasDeployments } = scenario;
  const interval = plan.intervalMs / 1000;
  const group = new Group(min + random.below(max - min + 1));
  let [scaler, promised] = [new Scaler(plan), Infinity];
  for (let time = 0; time <= steadyFrom + promised + WATCHED_EVALUATIONS * interval; time += interval) {
    const { to: count, time: scaledAt } = group.last;
    if (promised === Infinity && time >= steadyFrom + window) promised = promisedTime(scenario, count);
    const isNewLeader = time < steadyFrom && random.below(30) === 0;
    if (isNewLeader) scaler = new Scaler(plan);
    const [running, measurement] = [group.runningAt(time), measure(scenario, group, time, random)];
    const hold = hasDeployments && running < count ? "a deployment is active" : undefined;
    const sinceScaledMs = (time - scaledAt) * 1000;
    const situation = {
      count,
      min,
      max,
      running,
      starting: count - running,
      disconnected: 0,
      sinceScaledMs,
      quotaMax: Infinity,
      hold,
    };
    const to = scaler.decide(time * 1000, situation, [measurement, measurement]).count;
    if (to === count) continue;
    const fault = [
      (to < min || to > max) && "left its limits",
      hold !== undefined && "changed during a deployment",
      to < count && "error" in measurement && "shrank without data",
      sinceScaledMs < (to > count ? plan.upCooldownMs : plan.cooldownMs) && "changed during a cooldown",
    ].find(Boolean);
    if (fault) return { fault: `the count ${fault} at ${time} s`, changes: 0, share: 0 };
    group.scale(time, to, () => time + random.below(startDelay + 1));
  }
  return judge(scenario, group.changes, promised);
}

function judge(scenario: Scenario, changes: readonly Change[], promised: number): Run {
  const { steadyFrom, window } = scenario;
  const [lowest, highest] = targetRange(scenario);
  const late = changes.filter(({ time }) => time >= steadyFrom + window);
  const lastOutside = changes.findLastIndex(({ to }) => to < lowest || to > highest);
  const needed = lastOutside < 0 ? 0 : (changes[lastOutside + 1]?.time ?? Infinity) - steadyFrom;
  const run = { changes: changes.length - 1, share: needed <= window ? 0 : needed / promised };
  const story = (): string => late.map(({ time, from, to }) => `${from} to ${to} at ${time} s`).join(", ") || "none";
  if (new Set(late.map(({ from, to }) => to > from)).size > 1) return { ...run, fault: `it oscillates: ${story()}` };
  if (needed <= promised) return run;
  return {
    ...run,
    fault: `it is not within ${lowest} to ${highest} at ${steadyFrom + promised} s; changes: ${story()}`,
  };
}

export function runCurves(
  { seeds, seed, from }: Pick<SimArguments, "seeds" | "seed" | "from">,
  output: SimOutput,
): number {
  const [first, total] = seed === undefined ? [from, seeds] : [seed, 1];
  let [changes, slowest] = [0, 0];
  for (let each = first; each < first + total; each++) {
    const run = runCurve(each);
    if (run.fault !== undefined) {
      output.write(`seed ${each}: ${run.fault}\n`);
      return exitCodes.safety;
    }
    changes += run.changes;
    slowest = Math.max(slowest, run.share);
  }
  const time = `the slowest took ${Math.round(100 * slowest)} % of its promised time`;
  output.write(`${total} load curves with ${changes} changes: none oscillated, and ${time}\n`);
  return exitCodes.clean;
}
