import { err, ok, type Result } from "#core/base";
import { type CanaryExtras, checkExtras, noExtras } from "./extras.ts";

/** The settings of a rollout. */
export interface CanaryPlan extends CanaryExtras {
  readonly service: string;
  /** The Consul subsets of the stable version (`from`) and of the new version (`to`). */
  readonly from: string;
  readonly to: string;
  /** The shares of the new version, in per cent, in ascending order; the last one is 100. */
  readonly steps: readonly number[];
  /** The time between two checks. */
  readonly intervalMs: number;
  /** The time at the beginning of each step in which nothing is measured. */
  readonly warmUpMs: number;
  /** The number of checks that may fail in the whole rollout; one more failure causes a rollback. */
  readonly failedChecks: number;
  /** The longest time that a step may stay inconclusive before the rollout is rolled back. */
  readonly maxHoldMs: number;
  /**
   * Absolute limits for the new version. Without them it is only compared with stable. The error rate is a fraction:
   * 0.01 is 1 %.
   */
  readonly maxErrorRate: number | undefined;
  readonly maxP99Ms: number | undefined;
  /** If this is set, a version is bad if its error rate is this much above stable's. It replaces `maxErrorRate`. */
  readonly errorMargin?: number;
  /** Whether Consul's splitter stays in place, at 0 % for stable and 100 % for the new version, after promotion. */
  readonly keep: boolean;
}

export const defaultPlan: Omit<CanaryPlan, "service" | "from" | "to"> = {
  steps: [5, 25, 50, 100],
  intervalMs: 30_000,
  warmUpMs: 10_000,
  failedChecks: 0,
  maxHoldMs: 900_000,
  maxErrorRate: undefined,
  maxP99Ms: undefined,
  keep: false,
  ...noExtras,
};

const STEPS_MAX = 100;
const INTERVAL_MIN_MS = 1_000;
const DURATION_MAX_MS = 7 * 24 * 3_600_000;
const FAILED_CHECKS_MAX = 1_000;
const ERROR_RATE_MIN = 0.0001;
const ERROR_RATE_MAX = 0.5;

/** Refuses a plan that cannot be carried out. The error names the option as it is written on the command line. */
export function checkCanaryPlan(plan: CanaryPlan): Result<CanaryPlan> {
  const wrong = rules.find(({ holds }) => !holds(plan));
  if (wrong) return err("invalid", `-${wrong.field}: ${wrong.says}`, { field: `-${wrong.field}` });
  const extras = checkExtras(plan);
  return extras.ok ? ok(plan) : extras;
}

interface Rule {
  readonly field: string;
  readonly says: string;
  readonly holds: (plan: CanaryPlan) => boolean;
}

const rules: readonly Rule[] = [
  { field: "to", says: "must differ from -from", holds: ({ from, to }) => from !== to },
  {
    field: "steps",
    says: `write 1 to ${STEPS_MAX} percentages, each higher than the one before and a multiple of 0.01`,
    holds: ({ steps }) => steps.length >= 1 && steps.length <= STEPS_MAX && steps.every(isHigherShare),
  },
  { field: "steps", says: "the last share must be 100", holds: ({ steps }) => steps.at(-1) === 100 },
  {
    field: "interval",
    says: "must be between 1s and 168h",
    holds: ({ intervalMs }) => intervalMs >= INTERVAL_MIN_MS && intervalMs <= DURATION_MAX_MS,
  },
  {
    field: "warm-up",
    says: "must be between 0s and 168h",
    holds: ({ warmUpMs }) => warmUpMs >= 0 && warmUpMs <= DURATION_MAX_MS,
  },
  {
    field: "max-hold",
    says: "must be at least as long as -interval, and at most 168h",
    holds: ({ maxHoldMs, intervalMs }) => maxHoldMs >= intervalMs && maxHoldMs <= DURATION_MAX_MS,
  },
  {
    field: "failed-checks",
    says: `must be between 0 and ${FAILED_CHECKS_MAX}`,
    holds: ({ failedChecks }) =>
      Number.isInteger(failedChecks) && failedChecks >= 0 && failedChecks <= FAILED_CHECKS_MAX,
  },
  {
    field: "max-errors",
    says: "must be between 0.01 and 50 per cent",
    holds: ({ maxErrorRate, errorMargin: rate = maxErrorRate }) =>
      rate === undefined || (rate >= ERROR_RATE_MIN && rate <= ERROR_RATE_MAX),
  },
  { field: "max-p99", says: "must be longer than 0s", holds: ({ maxP99Ms }) => maxP99Ms === undefined || maxP99Ms > 0 },
];

function isHigherShare(percent: number, at: number, steps: readonly number[]): boolean {
  const hundredths = percent * 100;
  const isWhole = Math.abs(hundredths - Math.round(hundredths)) < 1e-6;
  return isWhole && percent <= 100 && percent > (at === 0 ? 0 : (steps[at - 1] ?? 0));
}
