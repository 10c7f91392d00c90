/** Declares all metrics, keeps their values and the spans of traces, and writes the answers to `/v1/metrics`. */
export { metricsJsonPieces, prometheusName, prometheusPieces } from "./formats.ts";
export {
  jobLabels,
  type Metrics,
  type MetricsSnapshot,
  type Reading,
  reading,
  weightOf,
  shownLabels,
} from "./metrics.ts";
export { RecentMap } from "./recent.ts";
export { quantiles, type Series } from "./series.ts";
export { type Labels, type LabelsOf, type Metric, type MetricName, metricSections, metricTable } from "./table.ts";
export { createTelemetry, type Telemetry } from "./telemetry.ts";
export { parseTraceParent, type TraceContext, traceParentOf, type Tracer, type TraceSpan } from "./tracer.ts";
