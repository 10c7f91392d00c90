import type { Prng } from "#core/base";
import { baselinePercentAt, type CallerReport, type RequestCounts } from "#core/model";

/** The behaviour of a version once its processes are warm. */
export interface Behaviour {
  readonly errorRate: number;
  /** The version's latency as a multiple of the usual one. */
  readonly slowness: number;
}

/** A process that has just started is three times as slow as a warm one, and fails 3 % more of its requests. */
const YOUTH = { slowness: 2, errorRate: 0.03, fadesInMs: 20_000 };
/** The usual latencies in milliseconds, and the share of the requests that has each. */
const LATENCIES = [
  [8, 0.1],
  [12, 0.25],
  [16, 0.3],
  [22, 0.2],
  [35, 0.1],
  [80, 0.05],
] as const;

/** Draws the counts of a subset whose instances have these ages. */
function drawCounts(
  random: Prng,
  requests: number,
  { errorRate, slowness }: Behaviour,
  agesMs: readonly number[],
): RequestCounts {
  const counts = { completed: 0, errors: 0, unanswered: 0, latenciesMs: [] as number[], answers: [] as number[] };
  for (const ageMs of new Set(agesMs)) {
    const own = Math.round((requests * agesMs.filter((each) => each === ageMs).length) / agesMs.length);
    const youth = Math.exp(-ageMs / YOUTH.fadesInMs);
    counts.completed += own;
    counts.errors += binomial(random, own, errorRate + youth * YOUTH.errorRate);
    let [left, share] = [own, 1];
    for (const [latencyMs, part] of LATENCIES) {
      const answers = binomial(random, left, Math.min(1, part / share));
      [left, share] = [left - answers, share - part];
      counts.latenciesMs.push(Math.round(latencyMs * slowness * (1 + youth * YOUTH.slowness)));
      counts.answers.push(answers);
    }
  }
  return counts;
}

/** Counts rare events exactly, by skipping from one to the next, and approximates frequent ones. */
function binomial(random: Prng, trials: number, chance: number): number {
  if (chance <= 0 || chance >= 1 - 1e-9) return chance <= 0 ? 0 : trials;
  const variance = trials * chance * (1 - chance);
  if (variance > 30) {
    const normal = Math.sqrt(-2 * Math.log(1 - random.fraction())) * Math.cos(2 * Math.PI * random.fraction());
    return Math.min(trials, Math.max(0, Math.round(trials * chance + normal * Math.sqrt(variance))));
  }
  const gap = (): number => 1 + Math.floor(Math.log(1 - random.fraction()) / Math.log1p(-chance));
  let events = 0;
  for (let at = gap(); at <= trials; at += gap()) events++;
  return events;
}

export interface Traffic {
  readonly requests: number;
  readonly canaryPercent: number;
  readonly versions: { readonly canary: Behaviour; readonly baseline: Behaviour };
  readonly agesMs: { readonly canary: readonly number[]; readonly baseline: readonly number[] };
}

/** Returns what the proxy of a caller reports about some requests. */
export function drawReport(random: Prng, { requests, canaryPercent, versions, agesMs }: Traffic) {
  const counts = (role: "canary" | "baseline", percent: number): RequestCounts =>
    drawCounts(random, (requests * percent) / 100, versions[role], agesMs[role]);
  return {
    appliedPercent: canaryPercent,
    refusal: "",
    isOutdated: false,
    healthyCanaries: agesMs.canary.length,
    hiddenCanaries: 0,
    canary: counts("canary", canaryPercent),
    baseline: counts("baseline", baselinePercentAt(canaryPercent)),
  } satisfies Partial<CallerReport>;
}
