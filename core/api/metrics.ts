const PROMETHEUS = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

export interface Gauge {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface MetricsAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
}

interface MetricsRequest {
  readonly format: string;
  readonly allowsPrometheus: boolean;
  readonly timestamp: string;
}

/** Builds the answer to `/v1/metrics`. */
export function metricsAnswer(gauges: readonly Gauge[], request: MetricsRequest): MetricsAnswer {
  if (request.format !== "prometheus")
    return { status: 200, contentType: "application/json", body: summary(gauges, request.timestamp) };
  if (!request.allowsPrometheus)
    return { status: 415, contentType: "text/plain; charset=utf-8", body: "Prometheus is not enabled" };
  const names = new Set(gauges.map(({ name }) => name));
  return {
    status: 200,
    contentType: PROMETHEUS,
    body: [...names].map((name) => prometheusFamily(name, gauges)).join(""),
  };
}

function summary(gauges: readonly Gauge[], Timestamp: string): string {
  const Gauges = gauges.map(({ name, labels, value }) => ({ Name: name, Value: value, Labels: labels }));
  return JSON.stringify({ Counters: [], Gauges, Points: [], PrecisionGauges: [], Samples: [], Timestamp });
}

function prometheusFamily(name: string, gauges: readonly Gauge[]): string {
  const family = name.replaceAll(".", "_");
  const lineOf = ({ labels, value }: Gauge): string => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}=${JSON.stringify(text)}`);
    return `${family}{${pairs.join(",")}} ${value}\n`;
  };
  const members = gauges.filter((gauge) => gauge.name === name);
  return `# TYPE ${family} gauge\n${members.map(lineOf).join("")}`;
}
