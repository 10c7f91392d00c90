import { type Allocation, drainLimitNsOf, type TaskGroup, type UpdateStrategy } from "#core/model";
import { type AllocRules, taskSpec, type TaskSpec } from "#core/runner";
import type { AllocEnvironment, GroupInJob } from "./contract.ts";

const LAST_INTERVAL_NS = 24 * 3600e9;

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
  return isWanted(allocation) ? specs : specs.map(withLimitedRestarts);
}

/** Whether the servers want an allocation to run. */
export function isWanted({ desiredStatus, clientStatus }: Allocation): boolean {
  return desiredStatus === "run" && clientStatus !== "lost";
}

/** No stop ends a poststop task, so one that got new attempts in every interval could keep its allocation for ever. */
function withLimitedRestarts(spec: TaskSpec): TaskSpec {
  if (spec.stage !== "poststop") return spec;
  const intervalNs = Math.max(spec.restart.intervalNs, LAST_INTERVAL_NS);
  return { ...spec, restart: { ...spec.restart, mode: "fail", intervalNs } };
}

type HealthRules = Pick<UpdateStrategy, "healthCheck" | "minHealthyTimeNs" | "healthyDeadlineNs">;

export function healthRulesOf({ allocation, job, group }: GroupInJob): HealthRules | null {
  if (allocation.deploymentId !== "") return group.update;
  return job.type === "service" ? group.migrate : null;
}
