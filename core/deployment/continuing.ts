import {
  type Deployment,
  deploymentStateOf,
  type Evaluation,
  type EvaluationOrigin,
  isCanarying,
  isDeploymentActive,
  type Job,
  newEvaluation,
  type NodeReport,
} from "#core/model";
import type { Store } from "#core/store";

/** Creates the evaluation that continues the rollout of a job. */
export function deploymentEvaluation(job: Job, deploymentId: string, origin: EvaluationOrigin): Evaluation {
  return newEvaluation(job, "deployment-watcher", origin, { deploymentId });
}

/**
 * Creates evaluations for jobs whose rollout can continue because an allocation became healthy, or that must replace an
 * unhealthy one. They are written in the same log entry as the nodes' reports, so that a crash cannot separate the two.
 */
export function continuingEvaluations(
  store: Store,
  nodes: readonly NodeReport[],
  newOrigin: () => EvaluationOrigin,
): Evaluation[] {
  const rollouts = new Map<Deployment, Job>();
  for (const { reports } of nodes) {
    for (const { id, isHealthy, clientStatus } of reports ?? []) {
      const isNews = isHealthy !== null && clientStatus !== "failed";
      const deployment = isNews ? continuedBy(store, id, isHealthy) : undefined;
      const job = deployment && store.job(deployment.namespace, deployment.jobId);
      if (job) rollouts.set(deployment, job);
    }
  }
  return [...rollouts].map(([deployment, job]) => deploymentEvaluation(job, deployment.id, newOrigin()));
}

/** Returns the deployment that needs an evaluation because the health of this allocation has changed, if any. */
function continuedBy({ allocations, deployments }: Store, allocId: string, isHealthy: boolean): Deployment | undefined {
  const slot = allocations.slotOf(allocId);
  if (slot === undefined || allocations.healthAt(slot) === (isHealthy ? "healthy" : "unhealthy")) return undefined;
  const id = allocations.deployments.at(allocations.columns.deployment.get(slot));
  const deployment = id === "" ? undefined : deployments.get(id);
  if (!deployment || !isDeploymentActive(deployment)) return undefined;
  return !isHealthy || getsMore(allocations, deployment, allocations.groupAt(slot)) ? deployment : undefined;
}

/** Whether a group gets more new allocations as soon as some of the existing ones are healthy. */
function getsMore(allocations: Store["allocations"], deployment: Deployment, group: string): boolean {
  const state = deploymentStateOf(deployment, group);
  if (!state || isCanarying(state)) return false;
  // Subtract the allocations on disconnected nodes. In a system job they still count as placed, although `desiredTotal`
  // leaves their nodes out.
  const counts = allocations.countsOf(deployment.namespace, deployment.jobId)?.groups.get(group);
  return state.placedAllocs - (counts?.of("run", "unknown") ?? 0) < state.desiredTotal;
}
