import { getHeapStatistics, type HeapInfo } from "node:v8";
import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { JOB_COUNT_MAX, PRIORITY_DEFAULT, PRIORITY_MAX } from "#core/model";
import type { JobLimits } from "#server/jobs";

type HeapUse = Pick<HeapInfo, "heap_size_limit" | "used_heap_size">;

const CONFIGURED_PRIORITY_MAX = 32_766;
/** The share of the heap for jobs. One namespace gets at most three quarters of it. */
const JOB_HEAP_FRACTION_MAX = 0.6;
/** V8 collects garbage before it has used half of the free heap, so a heap that is this full is mostly live. */
const FULL_HEAP_FRACTION = 0.85;
/** The share for jobs while the heap is full. It leaves room only to namespaces that use very little. */
const FULL_JOB_HEAP_FRACTION_MAX = 0.1;

/** The size of jobs is only an estimate, and other state needs memory too, so the real use of the heap has the last word. */
export function jobBytesMax({ heap_size_limit: limit, used_heap_size: used }: HeapUse = getHeapStatistics()): number {
  return limit * (used < limit * FULL_HEAP_FRACTION ? JOB_HEAP_FRACTION_MAX : FULL_JOB_HEAP_FRACTION_MAX);
}

export function jobLimits({ server, mesh }: AgentSettings): JobLimits {
  return {
    // Existing configurations may use 0 for no limit, or a higher limit than Drover supports.
    countMax: Math.min(server?.job_max_count || JOB_COUNT_MAX, JOB_COUNT_MAX),
    priorityMax: server?.job_max_priority ?? PRIORITY_MAX,
    priorityDefault: server?.job_default_priority ?? PRIORITY_DEFAULT,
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
