import { proxiesIn, type TaskGroup, type UpdateStrategy } from "#core/model";
import type { AllocRules } from "#core/runner";
import type { GroupInJob } from "./contract.ts";

/** The longest time for which a stop waits until the proxies of an allocation have finished their requests. */
const DRAIN_LIMIT_NS = 10e9;

export function rulesOf(group: TaskGroup): AllocRules {
  return {
    shutdownDelayNs: group.shutdownDelayNs ?? 0,
    maxRunDurationNs: group.maxRunDurationNs ?? 0,
    drainLimitNs: proxiesIn(group).length > 0 ? DRAIN_LIMIT_NS : 0,
  };
}

type HealthRules = Pick<UpdateStrategy, "healthCheck" | "minHealthyTimeNs" | "healthyDeadlineNs">;

export function healthRulesOf({ allocation, job, group }: GroupInJob): HealthRules | null {
  if (allocation.deploymentId !== "") return group.update;
  return job.type === "service" ? group.migrate : null;
}
