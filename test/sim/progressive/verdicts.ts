/** Measures how often the real `Progression` promotes a bad version or rolls back an identical one. */
import { Prng } from "#core/base";
import {
  Deployment,
  DeploymentState,
  ProgressiveState,
  ProgressiveStep,
  type TaskGroup,
  trialSizesAt,
} from "#core/model";
import { Progression } from "#core/progressive";
import { empty } from "#core/schema";
import type { SimOutput } from "../output.ts";
import { defaultBlock, meshJob } from "./jobs.ts";
import { drawReport } from "./traffic.ts";

const TURN_MS = 5_000;
const PER_SECOND = 500;
/** A new instance is healthy after this time. */
const START_MS = 10_000;
const ERROR_RATES = [0, 0.001, 0.005, 0.02];
const COUNTS = [1, 2, 5, 20];
const WRONG_SHARE_MAX = 0.01;

const kinds = [
  { name: "identical", moreErrors: 0, slowness: 1 },
  { name: "errors exactly max_errors above the baseline", moreErrors: 0.01, slowness: 1 },
  { name: "twice as slow", moreErrors: 0, slowness: 2 },
];

type Kind = (typeof kinds)[number];

/** Runs one rollout with the default settings, and returns the reason for its failure, which is empty after a promotion. */
function rollOut({ moreErrors, slowness }: Kind, seed: number): string {
  const random = new Prng(seed);
  const [errorRate = 0, count = 1] = [ERROR_RATES[seed % ERROR_RATES.length], COUNTS[random.below(COUNTS.length)]];
  const versions = { baseline: { errorRate, slowness: 1 }, canary: { errorRate: errorRate + moreErrors, slowness } };
  const group = meshJob("api", "", count, defaultBlock).taskGroups?.[0] as TaskGroup;
  const steps = (defaultBlock.steps ?? []).map((percent) => empty(ProgressiveStep, { percent }));
  let progressive = empty(ProgressiveState, { service: "api", phase: "preparing", steps });
  let sizes = trialSizesAt(group, steps[0]?.percent ?? 0);
  const running = empty(Deployment, { status: "running", jobVersion: 1 });
  const progression = new Progression(running, group, defaultBlock, progressive, 0);
  const startedMs = { canary: [] as number[], baseline: [] as number[] };
  for (let nowMs = 0; progressive.phase !== "ended"; nowMs += TURN_MS) {
    const agesOf = (role: "canary" | "baseline", wanted: number): number[] => {
      startedMs[role] = Array.from({ length: wanted }, (_, at) => startedMs[role][at] ?? nowMs);
      return startedMs[role].map((atMs) => nowMs - atMs - START_MS).filter((ageMs) => ageMs >= 0);
    };
    const agesMs = {
      canary: agesOf("canary", sizes.desiredCanaries),
      baseline: agesOf("baseline", sizes.desiredBaselines),
    };
    const traffic = {
      requests: (PER_SECOND * TURN_MS) / 1000,
      canaryPercent: progressive.canaryPercent,
      versions,
      agesMs,
    };
    const names = { deploymentId: "", calledService: "api", allocId: "", service: "web" };
    const healthyOthers = progressive.phase === "retiring" ? 0 : count;
    progression.callers.add("web", { ...names, ...drawReport(random, traffic), healthyOthers }, nowMs);
    const healthy = { healthyAllocs: agesMs.canary.length, healthyBaselines: agesMs.baseline.length };
    const stored = empty(DeploymentState, { ...sizes, ...healthy, progressive });
    const deployment = { ...running, taskGroups: { web: stored } };
    progression.turn({ deployment, stored, unreachable: () => [], pauseMs: TURN_MS, nowMs });
    const update = progression.update(stored, Infinity, nowMs);
    progression.takeEffects();
    if (!update) continue;
    ({ progressive } = update);
    sizes = { desiredCanaries: update.desiredCanaries, desiredBaselines: update.desiredBaselines };
  }
  return progressive.failure;
}

/** Prints the figures of each kind of version, and returns whether at most 1 % of each had the wrong outcome. */
export function reportVerdicts(output: SimOutput, seeds: number, from: number): boolean {
  const shares = kinds.map((kind) => {
    const failures = Array.from({ length: seeds }, (_, at) => rollOut(kind, from + at)).filter(
      (reason) => reason !== "",
    );
    const inconclusive = failures.filter((reason) => reason.includes("still inconclusive")).length;
    const [promoted, rolledBack] = [seeds - failures.length, failures.length];
    output.write(
      `${kind.name}: ${promoted} promoted, ${rolledBack} rolled back (${inconclusive} of them inconclusive)\n`,
    );
    return (kind.name === "identical" ? rolledBack : promoted) / seeds;
  });
  return shares.every((share) => share <= WRONG_SHARE_MAX);
}
