import {
  type AllocationReport,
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
import { type Store, worksFromMs } from "#core/store";

/** Creates the evaluation that continues the rollout of a job. */
export function deploymentEvaluation(job: Job, deploymentId: string, origin: EvaluationOrigin): Evaluation {
  return newEvaluation(job, "deployment-watcher", origin, { deploymentId });
}

/**
 * Creates evaluations for jobs whose rollout can continue because an allocation became healthy or runs again, or that
 * must replace an unhealthy one. They are written in the same log entry as the nodes' reports, so that a crash cannot
 * separate the two.
 */
export function continuingEvaluations(
  store: Store,
  nodes: readonly NodeReport[],
  newOrigin: () => EvaluationOrigin,
): Evaluation[] {
  const rollouts = new Map<Deployment, Job>();
  for (const { reports } of nodes) {
    for (const report of reports ?? []) {
      const deployment = continuedBy(store, report);
      const job = deployment && store.job(deployment.namespace, deployment.jobId);
      if (job) rollouts.set(deployment, job);
    }
  }
  return [...rollouts].map(([deployment, job]) => deploymentEvaluation(job, deployment.id, newOrigin()));
}

/** Returns the deployment that needs an evaluation because of this report, if any. */
function continuedBy(store: Store, report: AllocationReport): Deployment | undefined {
  const { allocations, deployments, activeDeployments } = store;
  const { isHealthy, clientStatus, details } = report;
  if (activeDeployments.size === 0 || clientStatus === "failed") return undefined;
  const slot = allocations.slotOf(report.id);
  if (slot === undefined) return undefined;
  const id = allocations.deployments.at(allocations.columns.deployment.get(slot));
  const deployment = id === "" ? undefined : deployments.get(id);
  if (!deployment || !isDeploymentActive(deployment)) return undefined;
  const health = allocations.healthAt(slot);
  if (isHealthy === false) return health === "unhealthy" ? undefined : deployment;
  if (!getsMore(allocations, deployment, allocations.groupAt(slot))) return undefined;
  const isProgress = health === "healthy" ? runsAgain(store, slot, details) : isHealthy;
  return isProgress ? deployment : undefined;
}

/** Whether a report says that the tasks of an allocation are back. The report of their exit may not be stored yet. */
function runsAgain(store: Store, slot: number, details: Uint8Array): boolean {
  const fromMs = worksFromMs(store, slot, 0, details);
  return fromMs !== Infinity && fromMs !== worksFromMs(store, slot);
}

/** Whether a group gets more new allocations as soon as some of the existing ones are healthy. */
function getsMore(allocations: Store["allocations"], deployment: Deployment, group: string): boolean {
  const state = deploymentStateOf(deployment, group);
  if (!state || isCanarying(state)) return false;
  // Allocations of a system job still count as placed if their node is disconnected, although `desiredTotal` leaves it
  // out, and if their node has stopped them for lack of a server.
  const counts = allocations.countsOf(deployment.namespace, deployment.jobId)?.groups.get(group);
  const gone = counts ? counts.of("run", "unknown") + counts.of("run", "lost") : 0;
  return state.placedAllocs - gone < state.desiredTotal;
}
