import { err, ok, type Result } from "#core/base";
import type { Bin, VersionReading } from "#core/canary";
import {
  type AnswerObject,
  countersIn,
  type EnvoyAdmin,
  isAmount,
  isAnswerObject,
  isStatisticName,
  objectsIn,
  statisticsIn,
} from "#integrations/envoy-admin";

/**
 * The maximum number of histogram bins that are kept. Envoy has only 90 bins for each power of ten, so only a program
 * that poses as Envoy can exceed this.
 */
const BINS_MAX = 2_000;
/** Nine statistics are requested for each cluster. The rest is a margin. */
const CLUSTER_STATISTICS_MAX = 16;

export interface Statistics {
  readonly stats: readonly {
    readonly name?: string;
    readonly value?: number;
    readonly histograms?: { readonly details: readonly StatsHistogram[] };
  }[];
}

interface StatsHistogram {
  readonly name: string;
  readonly totals: readonly { readonly lower_bound: number; readonly width: number; readonly count: number }[];
}

/**
 * Reads the statistics by which a canary is judged, for the clusters that match a pattern. It requests Envoy's finest
 * histogram bins, because the default bins do not distinguish 12 from 22 ms. If the Envoy is not trusted, `clustersMax`
 * says how many clusters can match.
 */
export async function readStatistics(
  admin: EnvoyAdmin,
  clusters: string,
  clustersMax = Infinity,
): Promise<Result<Statistics>> {
  const names = "(retry\\.)?upstream_rq_(completed|5xx)|upstream_rq_(total|active|time)|membership_healthy";
  const filter = `^cluster\\.${clusters}\\.(${names}|outlier_detection\\.ejections_active)$`;
  const answer = await admin.json(
    `/stats?format=json&usedonly&histogram_buckets=detailed&filter=${encodeURIComponent(filter)}`,
  );
  if (!answer.ok) return answer;
  const entries = statisticsIn(answer.value);
  if (!entries) return err("unavailable", "Envoy's admin interface: the answer to /stats has no statistics");
  const details = entries.flatMap(({ histograms }) =>
    isAnswerObject(histograms) ? objectsIn(histograms["details"]) : [],
  );
  if (entries.length + details.length > clustersMax * CLUSTER_STATISTICS_MAX)
    return err("too_large", "Envoy's admin interface: the answer to /stats has more statistics than were requested");
  return ok({ stats: [...countersIn(entries), { histograms: { details: details.flatMap(checkedHistogram) } }] });
}

function checkedHistogram({ name, totals }: AnswerObject): StatsHistogram[] {
  if (!isStatisticName(name)) return [];
  const bins = objectsIn(totals)
    .slice(0, BINS_MAX)
    .flatMap(({ lower_bound: lower, width, count }) =>
      isAmount(lower) && isAmount(width) && isAmount(count) ? [{ lower_bound: lower, width, count }] : [],
    );
  return [{ name, totals: bins }];
}

/**
 * Adds up the statistics of one version. `ownName` returns the name of a statistic without that of its cluster, or
 * undefined if the cluster belongs to another version.
 */
export function versionReading({ stats }: Statistics, ownName: (name: string) => string | undefined): VersionReading {
  // Envoy leaves out counters that were never incremented.
  const sum = (wanted: string): number | undefined => {
    const found = stats.filter(({ name }) => name !== undefined && ownName(name) === wanted);
    return found.length === 0 ? undefined : found.reduce((total, { value = 0 }) => total + value, 0);
  };
  const retries = sum("retry.upstream_rq_completed") ?? 0;
  const histograms = stats.flatMap(({ histograms: all }) => all?.details ?? []);
  return {
    started: sum("upstream_rq_total") ?? 0,
    active: sum("upstream_rq_active") ?? 0,
    // Envoy counts retried attempts separately. The version has answered those too, so they are added.
    completed: (sum("upstream_rq_completed") ?? 0) + retries,
    errors: (sum("upstream_rq_5xx") ?? 0) + (sum("retry.upstream_rq_5xx") ?? 0),
    retries,
    healthy: sum("membership_healthy"),
    ejected: sum("outlier_detection.ejections_active") ?? 0,
    latencies: binsOf(histograms.filter(({ name }) => ownName(name) === "upstream_rq_time")),
  };
}

/**
 * Merges histograms into one sorted list of bins. The input cannot be trusted, because a job can run another program in
 * place of Envoy. Bins with anything but finite numbers are dropped here, so that they cannot cause errors later.
 */
function binsOf(histograms: readonly StatsHistogram[]): Bin[] {
  const counts = new Map<number, Bin>();
  for (const { lower_bound: lower, width, count } of histograms.flatMap(({ totals }) => totals)) {
    if (![lower, width, count].every(Number.isFinite) || (counts.size >= BINS_MAX && !counts.has(lower))) continue;
    counts.set(lower, [lower, width, (counts.get(lower)?.[2] ?? 0) + count]);
  }
  return [...counts.values()].toSorted((left, right) => left[0] - right[0]);
}
