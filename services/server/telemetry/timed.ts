import type { MetricName, Telemetry } from "#core/telemetry";

/** Records how long asynchronous work takes. The caller gets the original promise, so it is not delayed. */
export function timed<T>(
  { clock, metrics }: Telemetry,
  name: MetricName<"summary">,
  work: () => Promise<T>,
): Promise<T> {
  const startMs = clock.monotonicMs();
  const result = work();
  const record = (): void => metrics.recordSince(name, startMs);
  result.then(record, record);
  return result;
}
