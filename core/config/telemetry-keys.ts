import type { Keys } from "./key.ts";

export const otlpKeys = {
  endpoint: { kind: "text" },
  headers: { kind: "map" },
  traces: { kind: "bool" },
  sample_ratio: { kind: "float" },
  metrics: { kind: "bool" },
  metrics_interval: { kind: "duration" },
} as const satisfies Keys;
