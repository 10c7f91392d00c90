/** Writes the JSON form of OTLP: https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding. */
import { product, slicesOf } from "#core/base";
import {
  type Labels,
  type MetricName,
  type MetricsSnapshot,
  metricTable,
  quantiles,
  type Series,
  shownLabels,
  type TraceSpan,
} from "#core/telemetry";

/** Once a request has this many data points, the remaining ones go into a new request. */
const POINTS_MAX = 2000;
/** The number of data points that are encoded without a pause. */
const POINTS_AT_ONCE = 200;
const SPAN_KIND = { internal: 1, server: 2 };
const STATUS_ERROR = 2;
const CUMULATIVE = 2;
/** Maps Drover's units to UCUM, the notation that OpenTelemetry uses. Other units keep their names. */
const UNITS: ReadonlyMap<string, string> = new Map([
  ["bytes", "By"],
  ["MiB", "MiBy"],
  ["percent", "%"],
  ["ratio", "1"],
]);

const scope = { name: "drover", version: product.version };

export function tracesBody(resource: Labels, spans: readonly TraceSpan[]): string {
  const scopeSpans = [{ scope, spans: spans.map(spanOf) }];
  return JSON.stringify({ resourceSpans: [{ resource: resourceOf(resource), scopeSpans }] });
}

function spanOf({ context, name, isRequest, startMs, endMs, attributes, error }: TraceSpan): object {
  return {
    traceId: context.traceId,
    spanId: context.spanId,
    parentSpanId: context.parentId,
    name,
    kind: isRequest ? SPAN_KIND.server : SPAN_KIND.internal,
    startTimeUnixNano: nanoseconds(startMs),
    endTimeUnixNano: nanoseconds(endMs),
    attributes: attributesOf(Object.entries(attributes)),
    status: error === undefined ? {} : { code: STATUS_ERROR, message: error },
  };
}

/**
 * Returns the request bodies for all metrics. The generator yields often, so that the caller can let other work run.
 */
export function* metricsBodies(resource: Labels, snapshot: MetricsSnapshot): Generator<undefined, string[], undefined> {
  const requests: string[][] = [];
  let room = 0;
  for (const [name, dataPoints] of pointsOf(snapshot)) {
    if (room <= 0) {
      requests.push([]);
      room = POINTS_MAX;
    }
    requests.at(-1)?.push(JSON.stringify(metricOf(name, dataPoints)));
    room -= dataPoints.length;
    yield;
  }
  const head = `{"resource":${JSON.stringify(resourceOf(resource))},"scopeMetrics":[{"scope":${JSON.stringify(scope)}`;
  const bodies: string[] = [];
  for (const metrics of requests) {
    bodies.push(`{"resourceMetrics":[${head},"metrics":[${metrics.join(",")}]}]}]}`);
    yield;
  }
  return bodies;
}

function* pointsOf(snapshot: MetricsSnapshot): Generator<[MetricName, object[]]> {
  const timeUnixNano = nanoseconds(snapshot.timeMs);
  const pointAt = (labels: Labels) => ({ attributes: attributesOf(shownLabels(snapshot, labels)), timeUnixNano });
  for (const [name, readings] of snapshot.gauges)
    for (const part of slicesOf(readings, POINTS_AT_ONCE))
      yield [name, part.map(({ labels, value }) => ({ ...pointAt(labels), asDouble: value }))];
  for (const [name, all] of snapshot.recorded) {
    const pointOf = (series: Series): object => {
      const { labels, startMs, count, sum } = series;
      const common = { ...pointAt(labels), startTimeUnixNano: nanoseconds(startMs) };
      if (metricTable[name].type === "counter") return { ...common, asDouble: sum };
      const values = series.quantilesSince(snapshot.oldestKept) ?? [];
      const quantileValues = values.map((value, at) => ({ quantile: quantiles[at], value }));
      return { ...common, count: String(count), sum, quantileValues };
    };
    for (const part of slicesOf(all, POINTS_AT_ONCE)) yield [name, part.map(pointOf)];
  }
}

function metricOf(name: MetricName, dataPoints: readonly object[]): object {
  const { type, unit, help } = metricTable[name];
  const data =
    type === "counter"
      ? { sum: { dataPoints, aggregationTemporality: CUMULATIVE, isMonotonic: true } }
      : { [type]: { dataPoints } };
  return { name, description: help, unit: UNITS.get(unit) ?? unit, ...data };
}

function resourceOf(labels: Labels): object {
  return { attributes: attributesOf(Object.entries(labels)) };
}

function attributesOf(pairs: readonly (readonly [string, string | number])[]): object[] {
  return pairs.map(([key, value]) => ({
    key,
    value: typeof value === "string" ? { stringValue: value } : { intValue: String(value) },
  }));
}

/** Converts a time to nanoseconds. The result is a string, because it exceeds JavaScript's safe integers. */
function nanoseconds(timeMs: number): string {
  return `${Math.round(timeMs * 1000)}000`;
}
