import {
  type AllocListStub,
  type Deployment,
  isDeploymentActive,
  isDeploymentOf,
  isParent,
  isSystemJob,
  type Job,
} from "#core/model";

/** Without a deployment and a `min_healthy_time`, the tasks of a job must run for this long to count as healthy. */
const STEADY_MS = 10_000;

type Arrival =
  | { readonly state: "healthy" }
  | { readonly state: "waiting" | "failed"; readonly reason: string }
  /** The job is healthy once `tasks`, which changes with every restart, has stayed the same for `steadyMs`. */
  | { readonly state: "running"; readonly reason: string; readonly tasks: string; readonly steadyMs: number };

export function isAlive({ clientStatus }: AllocListStub): boolean {
  return clientStatus === "pending" || clientStatus === "running" || clientStatus === "unknown";
}

/** Whether the servers have given an allocation up, and its node has not reported that its tasks have ended. */
export function mayRunUnseen({ clientStatus, taskStates }: AllocListStub): boolean {
  const states = Object.values(taskStates ?? {});
  return clientStatus === "lost" && (states.length === 0 || states.some(({ state }) => state !== "dead"));
}

/** Judges whether a job in the target can take over. `latest` must have been read after the allocations. */
export function arrivalOf(job: Job, allocations: readonly AllocListStub[], latest: Deployment | undefined): Arrival {
  if (job.stop) return { state: "failed", reason: "it has been stopped" };
  if (isParent(job)) return { state: "healthy" };
  const deployment = latest && isDeploymentOf(latest, job) ? latest : undefined;
  if (deployment && deployment.status !== "successful") {
    const reason = `its deployment has the status ${deployment.status} (${deployment.statusDescription})`;
    return { state: isDeploymentActive(deployment) ? "waiting" : "failed", reason };
  }
  const current = allocations.filter(
    (each) => each.jobVersion === job.version && each.desiredStatus === "run" && isAlive(each),
  );
  const reason = shortfallOf(job, current);
  if (reason !== undefined) return { state: "waiting", reason };
  const unjudged = (job.taskGroups ?? []).filter(({ name, count }) => count > 0 && !deployment?.taskGroups?.[name]);
  if (unjudged.length === 0) return { state: "healthy" };
  const restarts = current.map(({ id, taskStates }) => [
    id,
    ...Object.values(taskStates ?? {}).map((task) => task.restarts),
  ]);
  return {
    state: "running",
    reason: "its tasks have not run for long enough without a restart",
    tasks: restarts.map(String).sort().join(),
    steadyMs: Math.max(...unjudged.map(({ update }) => (update?.minHealthyTimeNs ?? 0) / 1e6 || STEADY_MS)),
  };
}

function shortfallOf(job: Job, current: readonly AllocListStub[]): string | undefined {
  const running = current.filter((each) => each.clientStatus === "running" && each.deploymentStatus?.healthy !== false);
  const counts = isSystemJob(job)
    ? [{ found: running.length, wanted: Math.max(1, current.length) }]
    : (job.taskGroups ?? []).map(({ name, count }) => ({
        found: running.filter(({ taskGroup }) => taskGroup === name).length,
        wanted: count,
      }));
  const short = counts.find(({ found, wanted }) => found < wanted);
  return short && `only ${short.found} of ${short.wanted} allocations are running`;
}
