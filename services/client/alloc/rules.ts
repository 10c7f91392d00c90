import { drainLimitNsOf, type TaskGroup, type UpdateStrategy } from "#core/model";
import { type AllocRules, taskSpec, type TaskSpec } from "#core/runner";
import type { AllocEnvironment, GroupInJob } from "./contract.ts";

export function rulesOf(group: TaskGroup): AllocRules {
  return {
    shutdownDelayNs: group.shutdownDelayNs ?? 0,
    maxRunDurationNs: group.maxRunDurationNs ?? 0,
    drainLimitNs: drainLimitNsOf(group),
    isExclusive: (group.disconnect?.stopOnClientAfterNs ?? null) !== null,
  };
}

export function specsOf({ allocation, job, group }: GroupInJob, environment: AllocEnvironment): TaskSpec[] {
  const specs = (group.tasks ?? []).map((task) =>
    taskSpec(job, group, task, {
      maxKillTimeoutNs: environment.maxKillTimeoutNs(),
      defaultKillSignal: environment.drivers.get(task.driver)?.defaultKillSignal ?? "SIGTERM",
      localTimeZone: () => new Intl.DateTimeFormat().resolvedOptions().timeZone,
    }),
  );
  return allocation.desiredStatus === "run" ? specs : specs.map(withLimitedRestarts);
}

/** No stop ends a poststop task, so one that keeps failing in the mode `delay` would keep its allocation for ever. */
function withLimitedRestarts(spec: TaskSpec): TaskSpec {
  return spec.stage === "poststop" ? { ...spec, restart: { ...spec.restart, mode: "fail" } } : spec;
}

type HealthRules = Pick<UpdateStrategy, "healthCheck" | "minHealthyTimeNs" | "healthyDeadlineNs">;

export function healthRulesOf({ allocation, job, group }: GroupInJob): HealthRules | null {
  if (allocation.deploymentId !== "") return group.update;
  return job.type === "service" ? group.migrate : null;
}
