import { drainLimitNsOf, type TaskGroup, type UpdateStrategy } from "#core/model";
import type { AllocRules } from "#core/runner";
import type { GroupInJob } from "./contract.ts";

export function rulesOf(group: TaskGroup): AllocRules {
  return {
    shutdownDelayNs: group.shutdownDelayNs ?? 0,
    maxRunDurationNs: group.maxRunDurationNs ?? 0,
    drainLimitNs: drainLimitNsOf(group),
    isExclusive: (group.disconnect?.stopOnClientAfterNs ?? null) !== null,
  };
}

type HealthRules = Pick<UpdateStrategy, "healthCheck" | "minHealthyTimeNs" | "healthyDeadlineNs">;

export function healthRulesOf({ allocation, job, group }: GroupInJob): HealthRules | null {
  if (allocation.deploymentId !== "") return group.update;
  return job.type === "service" ? group.migrate : null;
}
