import { getHeapStatistics } from "node:v8";
import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { JOB_COUNT_MAX, PRIORITY_DEFAULT, PRIORITY_MAX } from "#core/model";
import type { JobLimits } from "#server/jobs";

const CONFIGURED_PRIORITY_MAX = 32_766;
/** The share of the heap for jobs. One namespace gets at most three quarters of it. */
const JOB_HEAP_FRACTION_MAX = 0.6;

export function jobBytesMax(): number {
  return getHeapStatistics().heap_size_limit * JOB_HEAP_FRACTION_MAX;
}

export function jobLimits({ server, mesh }: AgentSettings): JobLimits {
  return {
    // Existing configurations may use 0 for no limit, or a higher limit than Drover supports.
    countMax: Math.min(server?.job_max_count || JOB_COUNT_MAX, JOB_COUNT_MAX),
    priorityMax: server?.job_max_priority ?? PRIORITY_MAX,
    priorityDefault: server?.job_default_priority ?? PRIORITY_DEFAULT,
    bytesMax: jobBytesMax(),
    prefersNativeMesh: mesh?.provider === "native",
  };
}

export function refuseJobLimits(settings: AgentSettings): Result<never> | undefined {
  const { countMax, priorityMax, priorityDefault } = jobLimits(settings);
  for (const [field, value, highest] of [
    ["server.job_max_count", countMax, JOB_COUNT_MAX],
    ["server.job_max_priority", priorityMax, CONFIGURED_PRIORITY_MAX],
    ["server.job_default_priority", priorityDefault, priorityMax],
  ] as const) {
    if (value < 1 || value > highest)
      return err("invalid", `${field} is ${value}, but must be between 1 and ${highest}`, { field });
  }
  return undefined;
}

export function trackedJobVersions(server: AgentSettings["server"]): number {
  return server?.job_tracked_versions ?? 6;
}
