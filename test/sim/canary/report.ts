import type { SimOutput } from "../output.ts";
import { type Rollout, type RolloutResult, runRollout } from "./rollout.ts";

/** A kind of rollout, and the targets for the outcomes of many such rollouts. */
export interface RolloutCase {
  readonly name: string;
  readonly rollout: Rollout;
  /** Bounds on the share of rollouts with each outcome, between 0 and 1. A share without a bound is only shown. */
  readonly promotedMin?: number;
  readonly promotedMax?: number;
  readonly rolledBackByErrorsMax?: number;
}

const REQUESTS_MAX = 2_500;
const REQUESTS_PER_CHECK = 50;

function rollout(stableRate: number, canaryRate: number, requestsMax = REQUESTS_MAX): Rollout {
  return { stableRate, canaryRate, requestsMax, requestsPerCheck: REQUESTS_PER_CHECK };
}

/** The rows of the table in docs/canary.md. The first two are the main targets, and the others are for comparison. */
export const rolloutCases: readonly RolloutCase[] = [
  {
    name: "identical, 0.1 %",
    rollout: rollout(0.001, 0.001),
    promotedMin: 0.98,
    rolledBackByErrorsMax: 0.01,
  },
  { name: "bad, 1 % against 0.1 %", rollout: rollout(0.001, 0.01), promotedMax: 0.01 },
  { name: "identical, no error", rollout: rollout(0, 0), promotedMin: 0.98, rolledBackByErrorsMax: 0.01 },
  { name: "bad, 5 % against 0.1 %", rollout: rollout(0.001, 0.05), promotedMax: 0.01 },
  { name: "between, 0.4 % against 0.1 %", rollout: rollout(0.001, 0.004) },
  { name: "identical, 0.3 %", rollout: rollout(0.003, 0.003, 10_000), rolledBackByErrorsMax: 0.01 },
  { name: "identical, 2 %", rollout: rollout(0.02, 0.02, 10_000), rolledBackByErrorsMax: 0.015 },
  { name: "bad, 4 % against 2 %", rollout: rollout(0.02, 0.04, 10_000), promotedMax: 0.01 },
];

export interface Report {
  readonly promoted: number;
  readonly rolledBackByErrors: number;
  readonly inconclusive: number;
  /** Percentiles of the number of canary requests that a step needed to reach a verdict. */
  readonly p50: number;
  readonly p80: number;
  readonly p99: number;
  /** A description of each target that was missed. */
  readonly broken: readonly string[];
}

export function reportOf(rolloutCase: RolloutCase, seeds: number, from: number): Report {
  const results = Array.from({ length: seeds }, (_, at) => runRollout(from + at, rolloutCase.rollout));
  const share = (holds: (result: RolloutResult) => boolean): number => results.filter(holds).length / seeds;
  const samples = results.flatMap((result) => result.samples).toSorted((left, right) => left - right);
  const quantile = (of: number): number => samples[Math.min(samples.length - 1, Math.floor(of * samples.length))] ?? 0;
  const shares = {
    promoted: share(({ outcome }) => outcome === "promoted"),
    rolledBackByErrors: share(({ outcome, isInconclusive }) => outcome === "rolled-back" && !isInconclusive),
    inconclusive: share(({ isInconclusive }) => isInconclusive),
  };
  return {
    ...shares,
    p50: quantile(0.5),
    p80: quantile(0.8),
    p99: quantile(0.99),
    broken: brokenOf(rolloutCase, shares),
  };
}

function brokenOf(
  { promotedMin = 0, promotedMax = 1, rolledBackByErrorsMax = 1 }: RolloutCase,
  { promoted, rolledBackByErrors }: Pick<Report, "promoted" | "rolledBackByErrors">,
): string[] {
  return [
    promoted < promotedMin && `promoted less often than ${percent(promotedMin)}`,
    promoted > promotedMax && `promoted more often than ${percent(promotedMax)}`,
    rolledBackByErrors > rolledBackByErrorsMax && `rolled back more often than ${percent(rolledBackByErrorsMax)}`,
  ].filter((line) => line !== false);
}

/** Prints the results of all kinds of rollouts. Returns false if a target is missed. */
export function writeReports(output: SimOutput, seeds: number, from: number): boolean {
  const head = ["promoted", "rolled back", "inconclusive", "p50", "p80", "p99"];
  output.write(`${seeds} rollouts each, four steps, ${REQUESTS_PER_CHECK} canary requests a check\n`);
  output.write(`${"".padEnd(30)}${head.map((word) => word.padStart(13)).join("")} canary requests a step\n`);
  let areTargetsMet = true;
  for (const rolloutCase of rolloutCases) {
    const { promoted, rolledBackByErrors, inconclusive, p50, p80, p99, broken } = reportOf(rolloutCase, seeds, from);
    const cells = [percent(promoted), percent(rolledBackByErrors), percent(inconclusive), p50, p80, p99];
    output.write(`${rolloutCase.name.padEnd(30)}${cells.map((cell) => String(cell).padStart(13)).join("")}\n`);
    for (const line of broken) output.write(`  BROKEN: ${line}\n`);
    areTargetsMet &&= broken.length === 0;
  }
  return areTargetsMet;
}

function percent(share: number): string {
  return `${(share * 100).toFixed(2)} %`;
}
