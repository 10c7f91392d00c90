import type { AutoscalerSettings } from "#core/autoscaler";
import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { AllocCounters } from "#core/rpc";
import type { Store } from "#core/store";
import type { Metrics } from "#core/telemetry";
import type { Jobs } from "#server/jobs";

interface PrometheusRequest {
  readonly query: string;
  /** The end of the time that is asked for. Without it, Prometheus uses its own clock. */
  readonly endMs?: number;
  readonly range?: { readonly startMs: number; readonly stepMs: number };
}

export interface AutoscalerPorts {
  readonly store: Store;
  readonly settings: AutoscalerSettings;
  readonly scale: Jobs["scale"];
  /** Asks a node about some of its allocations. This and `askPrometheus` must end within a time limit. */
  readonly askNode: (nodeId: string, allocIds: readonly string[]) => Promise<Result<readonly AllocCounters[]>>;
  /** Returns the values of each series in the answer, the oldest first. */
  readonly askPrometheus: (source: string, request: PrometheusRequest) => Promise<Result<readonly number[][]>>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Pick<Metrics, "count">;
}
