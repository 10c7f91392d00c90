import { type MetricsAnswer, metricsAnswer } from "#core/api";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

export function readMetrics(
  { settings, isDev }: AgentOptions,
  { outages, consul, clock }: Machine,
  format: string,
): MetricsAnswer {
  const timestamp = `${new Date(clock.nowMs()).toISOString().slice(0, 19).replace("T", " ")} +0000 UTC`;
  const allowsPrometheus = settings.telemetry?.prometheus_metrics ?? isDev;
  return metricsAnswer([...outages.gauges, ...consul.gauges], { format, allowsPrometheus, timestamp });
}
