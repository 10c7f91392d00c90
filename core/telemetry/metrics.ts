import type { Clock } from "#core/base";
import { Series } from "./series.ts";
import { type Labels, type LabelsOf, type Metric, type MetricName, metricTable } from "./table.ts";

/** The maximum number of label sets of a counter or a summary. Further ones are added up in one more series. */
export const SERIES_MAX = 1000;
/** The maximum number of label sets of a gauge. Further ones are left out. */
const READINGS_MAX = 20_000;
/** Users choose the labels, so a set of a gauge counts once more towards its limit for each part of this length. */
const LABELS_LENGTH = 192;
/** Longer labels of a counter or a summary are added up with those beyond the limit. */
const SERIES_LABELS_LENGTH_MAX = 512;
/** A series about a job is forgotten after this time without a value, because jobs come and go. */
const IDLE_MS = 600_000;
const OVERFLOW = "_other";
const NO_LABELS: Labels = {};

/** The current value of a gauge. */
export interface Reading {
  readonly name: MetricName<"gauge">;
  readonly labels: Labels;
  readonly value: number;
}

export function reading<N extends MetricName<"gauge">>(name: N, value: number, labels?: LabelsOf<N>): Reading {
  return { name, labels: labels ?? NO_LABELS, value };
}

/** Reads gauges on demand. The caller can pause only between items, so a long search should also yield `undefined`. */
type Collector = () => Iterable<Reading | undefined>;

export interface MetricsOptions {
  readonly isWanted: (name: string) => boolean;
  /** The labels that are added to every series. */
  readonly commonLabels: Labels;
  readonly intervalMs: number;
  /** The length of the time window over which quantiles are computed. */
  readonly retentionMs: number;
}

/** All metrics at about one moment. */
export interface MetricsSnapshot {
  readonly timeMs: number;
  readonly options: MetricsOptions;
  /** The number of the last complete interval, or of the first interval if none is complete yet. */
  readonly shownInterval: number;
  readonly oldestKept: number;
  readonly gauges: ReadonlyMap<MetricName, readonly Reading[]>;
  readonly recorded: ReadonlyMap<MetricName, readonly Series[]>;
}

/** The metrics of an agent. Counters and summaries are recorded as things happen; gauges are computed on demand. */
export class Metrics {
  readonly #options: MetricsOptions;
  readonly #clock: Clock;
  readonly #families = new Map<MetricName, Map<string, Series>>();
  readonly #collectors: Collector[] = [];
  #interval = 0;
  #oldestKept = 0;

  constructor(options: MetricsOptions, clock: Clock) {
    this.#options = options;
    this.#clock = clock;
    for (const name of Object.keys(metricTable) as MetricName[])
      if (options.isWanted(name)) this.#families.set(name, new Map());
  }

  count<N extends MetricName<"counter">>(name: N, labels?: LabelsOf<N>): void {
    this.record(name, 1, labels);
  }

  /** Adds an amount to a counter, or a value to a summary. All callers must write the labels in the same order. */
  record<N extends MetricName<"counter" | "summary">>(name: N, value: number, labels?: LabelsOf<N>): void {
    const family = this.#families.get(name);
    if (!family) return;
    const key = labels ? keyOf(labels) : "";
    const series = family.get(key) ?? this.#create(name, family, labels ?? NO_LABELS);
    series.add(value, this.#interval, this.#oldestKept);
  }

  /** Records the time since `startMs`, which is a time of the monotonic clock. */
  recordSince<N extends MetricName<"summary">>(name: N, startMs: number, labels?: LabelsOf<N>): void {
    this.record(name, this.#clock.monotonicMs() - startMs, labels);
  }

  addCollector(collector: Collector): void {
    this.#collectors.push(collector);
  }

  /** Begins a new interval. The owner calls this from a timer, so that recording does not have to read the clock. */
  nextInterval(): void {
    const { intervalMs, retentionMs } = this.#options;
    this.#oldestKept = ++this.#interval - Math.ceil(retentionMs / intervalMs);
    const idleBefore = this.#interval - IDLE_MS / intervalMs;
    for (const [name, family] of this.#families) {
      const { labels }: Metric = metricTable[name];
      if (!labels.includes("job")) continue;
      for (const [key, series] of family) if (series.lastInterval < idleBefore) family.delete(key);
    }
  }

  /** Reads all gauges, in steps between which other work may be done. */
  *snapshot(): Generator<undefined, MetricsSnapshot, undefined> {
    const gauges = new Map<MetricName, Reading[]>();
    const weights = new Map<MetricName, number>();
    for (const collector of this.#collectors)
      for (const each of collector()) {
        if (each && this.#families.has(each.name)) this.#addReading(gauges, weights, each);
        yield;
      }
    const used = [...this.#families].filter(([, family]) => family.size > 0);
    return {
      timeMs: this.#clock.nowMs(),
      options: this.#options,
      shownInterval: Math.max(0, this.#interval - 1),
      oldestKept: this.#oldestKept,
      gauges,
      recorded: new Map(used.map(([name, family]) => [name, [...family.values()]])),
    };
  }

  #addReading(gauges: Map<MetricName, Reading[]>, weights: Map<MetricName, number>, added: Reading): void {
    const weight = (weights.get(added.name) ?? 0) + weightOf(added.labels);
    if (weight > READINGS_MAX) return this.count("drover.telemetry.dropped", { kind: "series" });
    weights.set(added.name, weight);
    const readings = gauges.get(added.name);
    if (readings) readings.push(added);
    else gauges.set(added.name, [added]);
  }

  #create(name: MetricName, family: Map<string, Series>, wanted: Labels): Series {
    const isFull = family.size >= SERIES_MAX || lengthOf(wanted) > SERIES_LABELS_LENGTH_MAX;
    const labels = isFull ? Object.fromEntries(Object.keys(wanted).map((label) => [label, OVERFLOW])) : wanted;
    const key = isFull ? OVERFLOW : keyOf(labels);
    const series = family.get(key) ?? new Series(labels, this.#clock.nowMs(), metricTable[name].type === "summary");
    family.set(key, series);
    if (isFull) this.count("drover.telemetry.dropped", { kind: "series" });
    return series;
  }
}

/** Returns how often a set of labels counts towards the limit of a gauge. */
export function weightOf(labels: Labels): number {
  return 1 + Math.floor(lengthOf(labels) / LABELS_LENGTH);
}

function lengthOf(labels: Labels): number {
  return Object.values(labels).reduce((sum, { length }) => sum + length, 0);
}

function keyOf(labels: Labels): string {
  return Object.values(labels).join("\0");
}

/** Returns the labels of a series as they are published. An empty label is the same as none. */
export function shownLabels({ options }: MetricsSnapshot, labels: Labels): [name: string, value: string][] {
  return Object.entries({ ...labels, ...options.commonLabels }).filter(([, value]) => value !== "");
}

/** Returns the labels that name a job. A job that was launched or dispatched is also labelled with its parent. */
export function jobLabels(job: { readonly namespace: string; readonly id: string; readonly parentId: string }) {
  const { namespace, id, parentId } = job;
  const dispatchId = id.startsWith(`${parentId}/dispatch-`) ? id.slice(`${parentId}/dispatch-`.length) : "";
  return { namespace, job: id, parent_id: parentId, dispatch_id: dispatchId };
}
