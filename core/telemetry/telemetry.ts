import { type Clock, err, ok, type Random, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { Metrics } from "./metrics.ts";
import { Tracer } from "./tracer.ts";

const INTERVAL_MIN_MS = 100;
/** The maximum number of intervals that quantiles cover. Each series keeps a tally for each of them. */
const KEPT_INTERVALS_MAX = 120;

const defaults = {
  collection_interval: 1000,
  in_memory_collection_interval: 10_000,
  in_memory_retention_period: 60_000,
};

type Block = NonNullable<AgentSettings["telemetry"]>;

/** The parts of an agent use this to measure their work. */
export interface Telemetry {
  readonly settings: Block & typeof defaults;
  readonly clock: Clock;
  readonly metrics: Metrics;
  /** Undefined unless traces are sent somewhere. */
  readonly tracer: Tracer | undefined;
}

/** Validates the `telemetry` block of the configuration and sets up telemetry. `host` becomes the label `host`. */
export function createTelemetry(
  block: Block,
  host: string,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): Result<Telemetry> {
  const settings = { ...defaults, ...block };
  const refusal = refusalOf(settings);
  if (refusal) return refusal;
  const metrics = new Metrics(
    {
      isWanted: (name) => isWanted(name, settings),
      commonLabels: settings.disable_hostname ? {} : { host },
      intervalMs: settings.in_memory_collection_interval,
      retentionMs: settings.in_memory_retention_period,
    },
    clock,
  );
  const { endpoint, traces = true, sample_ratio: ratio = 1 } = settings.otlp ?? {};
  const tracer = endpoint && traces ? new Tracer(ratio, { clock, random, metrics }) : undefined;
  return ok({ settings, clock, metrics, tracer });
}

/** Whether `prefix_filter` allows a metric. The longest matching prefix decides, and `-` wins a tie against `+`. */
function isWanted(name: string, { prefix_filter: rules = [], filter_default: byDefault = true }: Block): boolean {
  const matching = rules.filter((rule) => name.startsWith(rule.slice(1)));
  const longest = Math.max(...matching.map((rule) => rule.length));
  return matching.length === 0 ? byDefault : !matching.some((rule) => rule.length === longest && rule[0] === "-");
}

function refusalOf(settings: Telemetry["settings"]): Result<never> | undefined {
  const { otlp = {}, in_memory_collection_interval: intervalMs, in_memory_retention_period: retentionMs } = settings;
  const rule = settings.prefix_filter?.find((each) => !/^[+-]/.test(each));
  if (rule !== undefined)
    return invalid("prefix_filter", `has the rule ${JSON.stringify(rule)}`, "begin each rule with + or -");
  const intervals = {
    collection_interval: settings.collection_interval,
    in_memory_collection_interval: intervalMs,
    "otlp.metrics_interval": otlp.metrics_interval ?? INTERVAL_MIN_MS,
  };
  for (const [key, valueMs] of Object.entries(intervals))
    if (valueMs < INTERVAL_MIN_MS) return invalid(key, "is too short", `choose at least ${INTERVAL_MIN_MS}ms`);
  if (retentionMs < intervalMs || retentionMs > KEPT_INTERVALS_MAX * intervalMs) {
    const hint = `choose 1 to ${KEPT_INTERVALS_MAX} times the in_memory_collection_interval`;
    return invalid("in_memory_retention_period", "is out of range", hint);
  }
  const { sample_ratio: ratio = 1 } = otlp;
  return ratio >= 0 && ratio <= 1 ? undefined : invalid("otlp.sample_ratio", `is ${ratio}`, "choose from 0 to 1");
}

function invalid(key: string, problem: string, hint: string): Result<never> {
  return err("invalid", `telemetry.${key} ${problem}`, { field: `telemetry.${key}`, hint });
}
