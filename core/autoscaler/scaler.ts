import type { ScalingFinding } from "#core/model";
import { FleetHistory } from "./fleet-history.ts";
import type { ScalingCheck, ScalingPlan } from "./plan.ts";
import { quote } from "./section.ts";
import { type Fleet, isWithin, type Measurement, wishOf } from "./strategies.ts";

/** The facts about a scaled group that come from the state of the region. */
export interface Situation {
  readonly count: number;
  readonly min: number;
  readonly max: number;
  readonly running: number;
  /** The number of allocations that have a node but do not run yet. */
  readonly starting: number;
  /** The number of allocations on disconnected nodes that have not been replaced. They may still carry load. */
  readonly disconnected: number;
  /** The time since anybody last scaled the group. It comes from the state, so a new leader knows it too. */
  readonly sinceScaledMs: number;
  /** The highest count that fits into the quota of the namespace. */
  readonly quotaMax: number;
  /** The reason why the count must not change now, if there is one. */
  readonly hold: string | undefined;
}

export interface ScalingDecision {
  readonly state: "scaling" | "steady" | "waiting" | "limited" | "error";
  /** The count that the group should have now. It differs from the present one only in the state `scaling`. */
  readonly count: number;
  readonly reason: string;
}

interface Wish {
  readonly count: number;
  readonly finding: ScalingFinding;
}

/** A period in which all evaluations have asked for fewer than `from` allocations. `peak` is their highest count. */
interface Surplus {
  readonly from: number;
  readonly sinceMs: number;
  readonly peak: number;
}

const MISSING: Measurement = { error: "nothing was measured" };

/** Decides the count of one group. Its memory is lost with the leader, which can only delay a change. */
export class Scaler {
  /** The result of each check in the latest evaluation. */
  findings: readonly ScalingFinding[] = [];
  readonly #plan: ScalingPlan;
  readonly #history: FleetHistory;
  /** For each check, the number of consecutive evaluations whose value was within its bounds. */
  readonly #streaks: number[];
  #surplus: Surplus | undefined;

  constructor(plan: ScalingPlan) {
    this.#plan = plan;
    this.#history = new FleetHistory(Math.max(0, ...plan.checks.map((check) => lagMsOf(check, plan))));
    this.#streaks = plan.checks.map(() => 0);
  }

  /** Evaluates the policy. `measurements` has one entry for each check, and `nowMs` is monotonic. */
  decide(nowMs: number, situation: Situation, measurements: readonly Measurement[]): ScalingDecision {
    const { count, min, max, hold } = situation;
    const { checks } = this.#plan;
    const fleet = this.#history.observe(nowMs, situation);
    this.findings = checks.map((check, at) => this.#judge(check, at, measurements[at] ?? MISSING, fleet));
    // The period of surplus ends unless this evaluation asks for fewer allocations too.
    const surplus = this.#surplus?.from === count ? this.#surplus : undefined;
    this.#surplus = undefined;
    if (hold !== undefined) return { state: "waiting", count, reason: hold };
    if (count < min) return { state: "scaling", count: min, reason: `the minimum is ${min}` };
    if (count > max) return { state: "scaling", count: max, reason: `the maximum is ${max}` };
    const fatal = this.findings.find(({ error }, at) => error !== "" && checks[at]?.failsOnError);
    const wish = fatal ? undefined : strongestWish(checks, this.findings, count);
    if (wish && wish.count > count) return this.#grow(wish, situation);
    const failed = fatal ?? this.findings.find(({ error }) => error !== "");
    if (failed) return { state: "error", count, reason: `check ${quote(failed.name)} has no data: ${failed.error}` };
    if (measurements.some((each) => "missing" in each && each.missing > 0)) {
      // In a large group, some task restarts during every cooldown. That must not keep the group from ever shrinking.
      if (surplus && wish && wish.count < count)
        this.#surplus = { ...surplus, peak: Math.max(surplus.peak, wish.count) };
      return { state: "waiting", count, reason: "some running allocations have not been measured" };
    }
    if (situation.disconnected > 0) return { state: "waiting", count, reason: "some allocations are disconnected" };
    if (wish && wish.count < count) return this.#shrink(nowMs, wish, situation, surplus);
    if (fleet.isSettling)
      return { state: "waiting", count, reason: "the measurements do not describe the present allocations yet" };
    return { state: "steady", count, reason: "the checks ask for no change" };
  }

  #judge(check: ScalingCheck, at: number, measurement: Measurement, fleet: Fleet): ScalingFinding {
    const { name, strategy, query } = check;
    const streak = this.#streaks[at] ?? 0;
    this.#streaks[at] = 0;
    if ("error" in measurement) return { name, value: null, count: null, error: measurement.error };
    const { values, missing } = measurement;
    const value = values.at(-1) ?? Number.NaN;
    if (query.kind !== "none" && !Number.isFinite(value))
      return { name, value: null, count: null, error: `the value is ${value}` };
    let hits = strategy.kind === "threshold" ? values.filter((each) => isWithin(strategy, each)).length : 0;
    // A range brings its own history. For a single value, the consecutive evaluations within the bounds count instead.
    if (hits > 0 && !(query.kind === "prometheus" && query.isRange)) hits = this.#streaks[at] = streak + 1;
    const measured = missing === 0 ? fleet : { ...fleet, fewest: Math.max(0, fleet.fewest - missing) };
    const wish = wishOf(check, value, hits, measured, this.#plan.checks);
    const count = wish === undefined ? null : Math.min(wish, Number.MAX_SAFE_INTEGER);
    return { name, value: query.kind === "none" ? null : value, count, error: "" };
  }

  #grow(wish: Wish, { count, max, quotaMax, sinceScaledMs }: Situation): ScalingDecision {
    const allowed = Math.min(wish.count, max, quotaMax);
    const limit = quotaMax < max ? `the quota of the namespace allows ${quotaMax}` : `the maximum is ${max}`;
    const reason = allowed < wish.count ? `${wishText(wish)}, but ${limit}` : wishText(wish);
    if (allowed <= count) return { state: "limited", count, reason };
    const leftMs = this.#plan.upCooldownMs - sinceScaledMs;
    return leftMs > 0 ? coolingDown(count, reason, leftMs) : { state: "scaling", count: allowed, reason };
  }

  /** Shrinks the group after it has been too large for a whole cooldown, to the most that it needed in that time. */
  #shrink(
    nowMs: number,
    wish: Wish,
    { count, min, sinceScaledMs }: Situation,
    surplus: Surplus | undefined,
  ): ScalingDecision {
    const { cooldownMs, checks } = this.#plan;
    // Without allocations there is no usage to measure, so such a policy could never bring the group back from zero.
    const floor = checks.every(({ query }) => query.kind === "usage") ? Math.max(1, min) : min;
    if (count <= floor) return { state: "steady", count, reason: `${wishText(wish)}, but the minimum is ${floor}` };
    const sinceMs = surplus?.sinceMs ?? nowMs;
    const peak = Math.max(surplus?.peak ?? 0, wish.count, floor);
    const leftMs = cooldownMs - Math.min(sinceScaledMs, nowMs - sinceMs);
    if (leftMs > 0) {
      this.#surplus = { from: count, sinceMs, peak };
      return coolingDown(count, wishText(wish), leftMs);
    }
    const limit = peak === floor ? `the minimum is ${floor}` : `${peak} were needed during the cooldown`;
    const reason = peak > wish.count ? `${wishText(wish)}, but ${limit}` : wishText(wish);
    return { state: "scaling", count: peak, reason };
  }
}

/** Returns the age of the oldest events that may influence a measurement. */
function lagMsOf({ query }: ScalingCheck, { intervalMs }: ScalingPlan): number {
  if (query.kind === "prometheus") return query.windowMs + query.offsetMs;
  return query.kind === "usage" ? intervalMs : 0;
}

/**
 * Returns the wish that keeps the most allocations. A check that sees no reason for a change votes for the present
 * count, unless another check of its `group` has a wish.
 */
function strongestWish(
  checks: readonly ScalingCheck[],
  findings: readonly ScalingFinding[],
  count: number,
): Wish | undefined {
  const hasWish = (group: string): boolean =>
    group !== "" && checks.some((check, at) => check.group === group && findings[at]?.count !== null);
  let strongest: Wish | undefined;
  for (const [at, finding] of findings.entries()) {
    const vote = finding.count ?? (hasWish(checks[at]?.group ?? "") ? -1 : count);
    if (vote > (strongest?.count ?? -1)) strongest = { count: vote, finding };
  }
  return strongest;
}

function wishText({ count, finding: { name, value } }: Wish): string {
  const measured = value === null ? "" : ` measured ${Number(value.toPrecision(4))} and`;
  return `check ${quote(name)}${measured} asks for ${count}`;
}

function coolingDown(count: number, reason: string, leftMs: number): ScalingDecision {
  return { state: "waiting", count, reason: `${reason}; the cooldown ends in ${Math.ceil(leftMs / 1000)}s` };
}
