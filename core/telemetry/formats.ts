/** Writes the answers to `/v1/metrics`. The text comes in small pieces, so that the caller can pause between them. */
import { formatRfc3339 } from "#core/values";
import { type MetricsSnapshot, shownLabels } from "./metrics.ts";
import { quantiles, type Series, type Tally } from "./series.ts";
import { type Labels, type MetricName, metricTable } from "./table.ts";

/** See https://prometheus.io/docs/instrumenting/exposition_formats/. */
export function* prometheusPieces(snapshot: MetricsSnapshot): Generator<string> {
  // Many gauges share one object of labels, such as the seven counts of a group.
  const texts = new Map<Labels, string>();
  const line = (name: string, labels: Labels, value: number): string => {
    const text = texts.get(labels) ?? labelsText(snapshot, labels);
    texts.set(labels, text);
    return `${name}${text} ${value}\n`;
  };
  for (const [name, readings] of snapshot.gauges) {
    const family = prometheusName(name);
    yield headOf(name);
    for (const { labels, value } of readings) yield line(family, labels, value);
  }
  for (const [name, all] of snapshot.recorded) {
    const family = prometheusName(name);
    const summaryLines = (series: Series): string => {
      const { labels, sum, count } = series;
      const values = series.quantilesSince(snapshot.oldestKept);
      const ranks = quantiles.map((rank, at) => line(family, { ...labels, quantile: `${rank}` }, values?.[at] ?? NaN));
      return ranks.join("") + line(`${family}_sum`, labels, sum) + line(`${family}_count`, labels, count);
    };
    yield headOf(name);
    for (const series of all)
      yield metricTable[name].type === "counter" ? line(family, series.labels, series.sum) : summaryLines(series);
  }
}

export function prometheusName(name: string): string {
  return name.replaceAll(".", "_");
}

function headOf(name: MetricName): string {
  const { type, help, unit } = metricTable[name];
  const family = prometheusName(name);
  return `# HELP ${family} ${help}${unit === "" ? "" : ` Unit: ${unit}.`}\n# TYPE ${family} ${type}\n`;
}

function labelsText(snapshot: MetricsSnapshot, labels: Labels): string {
  const pairs = shownLabels(snapshot, labels).map(([label, text]) => `${label}="${escaped(text)}"`);
  return pairs.length > 0 ? `{${pairs.join(",")}}` : "";
}

function escaped(text: string): string {
  return text.replace(/["\\\n]/g, (character) => (character === "\n" ? "\\n" : `\\${character}`));
}

/** Writes Nomad's JSON form, in which counters and summaries cover one interval. */
export function* metricsJsonPieces(snapshot: MetricsSnapshot): Generator<string> {
  yield '{"Counters":';
  yield* listOf(tallied(snapshot, "counter"));
  yield ',"Gauges":';
  yield* listOf(gauges(snapshot));
  yield ',"Points":[],"PrecisionGauges":[],"Samples":';
  yield* listOf(tallied(snapshot, "summary"));
  const time = formatRfc3339({ seconds: Math.floor(snapshot.timeMs / 1000), nanoseconds: 0, offsetMinutes: 0 });
  yield `,"Timestamp":"${time.slice(0, 19).replace("T", " ")} +0000 UTC"}`;
}

function* listOf(items: Iterable<object>): Generator<string> {
  let count = 0;
  yield "[";
  for (const item of items) yield (count++ === 0 ? "" : ",") + JSON.stringify(item);
  yield "]";
}

function* gauges(snapshot: MetricsSnapshot): Generator<object> {
  for (const readings of snapshot.gauges.values())
    for (const { name, value, labels } of readings)
      yield { Name: name, Value: value, Labels: Object.fromEntries(shownLabels(snapshot, labels)) };
}

function* tallied(snapshot: MetricsSnapshot, type: "counter" | "summary"): Generator<object> {
  for (const [name, all] of snapshot.recorded)
    for (const series of metricTable[name].type === type ? all : []) {
      const tally = series.tallyOf(snapshot.shownInterval);
      if (!tally) continue;
      const labels = Object.fromEntries(shownLabels(snapshot, series.labels));
      yield { Name: name, ...statisticsOf(tally, snapshot.options.intervalMs), Labels: labels };
    }
}

function statisticsOf({ count, sum, squares, min, max }: Tally, intervalMs: number): object {
  const variance = count < 2 ? 0 : Math.max(0, squares - (sum * sum) / count) / (count - 1);
  const rate = sum / (intervalMs / 1000);
  return { Count: count, Rate: rate, Sum: sum, Min: min, Max: max, Mean: sum / count, Stddev: Math.sqrt(variance) };
}
