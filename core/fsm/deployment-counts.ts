import { type Deployment, type DeploymentState, hasTrialInstances, isCanarying, isDeploymentActive } from "#core/model";
import { isBaselineAt, type Store } from "#core/store";

interface GroupChange {
  placed: number;
  healthy: number;
  unhealthy: number;
  healthyBaselines: number;
  readonly canaries: string[];
}

/**
 * The changes that one log entry makes to the counts of deployments. Each deployment is written only once, no matter
 * how many of its allocations the entry changes.
 */
export class DeploymentCounts {
  readonly #deployments = new Map<string, Map<string, GroupChange>>();

  /**
   * Adds an allocation to the counts (1), or subtracts it before it changes (-1). An allocation no longer counts as
   * placed or healthy once the servers have stopped it, or have replaced it because its node cannot be reached. It
   * still counts as unhealthy if it was.
   */
  count(store: Store, slot: number, change: 1 | -1): void {
    const { allocations } = store;
    const id = allocations.deployments.at(allocations.columns.deployment.get(slot));
    if (id === "") return;
    const counts = this.#group(id, allocations.groupAt(slot));
    const health = allocations.healthAt(slot);
    const isReplaced = allocations.columns.isReplaced.get(slot) === 1;
    const isHealthy = health === "healthy" && allocations.isLiveAt(slot) && !isReplaced;
    if (isBaselineAt(store, slot)) {
      if (isHealthy) counts.healthyBaselines += change;
      return;
    }
    if (allocations.desiredAt(slot) === "run" && !isReplaced) counts.placed += change;
    if (isHealthy) counts.healthy += change;
    if (health === "unhealthy") counts.unhealthy += change;
  }

  addCanary({ allocations }: Store, slot: number): void {
    const id = allocations.deployments.at(allocations.columns.deployment.get(slot));
    if (id !== "") this.#group(id, allocations.groupAt(slot)).canaries.push(allocations.idAt(slot));
  }

  settle(store: Store, index: number, timeMs: number): void {
    for (const [id, groups] of this.#deployments) {
      const deployment = store.deployments.get(id);
      if (!deployment) continue;
      const next = changedGroups(store, deployment, groups, timeMs);
      if (next.length === 0) continue;
      const taskGroups = withStates(deployment, next);
      store.putDeployment({ ...deployment, taskGroups, modifyIndex: index, modifyTimeMs: timeMs });
    }
  }

  #group(deploymentId: string, group: string): GroupChange {
    const groups = this.#deployments.get(deploymentId) ?? new Map<string, GroupChange>();
    this.#deployments.set(deploymentId, groups);
    const counts = groups.get(group) ?? { placed: 0, healthy: 0, unhealthy: 0, healthyBaselines: 0, canaries: [] };
    groups.set(group, counts);
    return counts;
  }
}

/**
 * Returns the groups of a deployment with some of them replaced. Users choose the names of groups, so
 * `Object.fromEntries` is used, which also works for a group named `__proto__`.
 */
export function withStates(
  { taskGroups }: Deployment,
  changed: Iterable<readonly [string, DeploymentState]>,
): Record<string, DeploymentState> {
  return Object.fromEntries(new Map([...Object.entries(taskGroups ?? {}), ...changed]));
}

/**
 * Returns the new progress deadline of a group that has made progress at `timeMs`. It is rounded up, because the state
 * stores only whole milliseconds.
 */
export function progressDeadlineMs({ progressDeadlineNs }: DeploymentState, timeMs: number): number {
  return progressDeadlineNs === 0 ? 0 : timeMs + Math.ceil(progressDeadlineNs / 1e6);
}

/**
 * Whether a group has all the healthy allocations that it needs, and only waits for a promotion or for other groups.
 * The deadline of such a group may have passed long ago, so it gets a new deadline when it loses a healthy allocation.
 */
export function isSatisfied(state: DeploymentState): boolean {
  return isCanarying(state) ? hasTrialInstances(state) : state.healthyAllocs >= state.desiredTotal;
}

/** Returns the groups in which an allocation of this deployment has been stopped or replaced. */
function groupsWithLosses({ allocations }: Store, { id, namespace, jobId }: Deployment): ReadonlySet<string> {
  const { deployment, isReplaced } = allocations.columns;
  const number = allocations.deployments.find(id);
  const isLoss = (slot: number): boolean =>
    deployment.get(slot) === number && (allocations.desiredAt(slot) !== "run" || isReplaced.get(slot) === 1);
  const losses = allocations.ofJob(namespace, jobId).filter(isLoss);
  return new Set(losses.map((slot) => allocations.groupAt(slot)));
}

function changedGroups(
  store: Store,
  deployment: Deployment,
  groups: ReadonlyMap<string, GroupChange>,
  timeMs: number,
): (readonly [string, DeploymentState])[] {
  const isActive = isDeploymentActive(deployment);
  let withLosses: ReadonlySet<string> | undefined;
  const hasLosses = (group: string): boolean => (withLosses ??= groupsWithLosses(store, deployment)).has(group);
  return Object.entries(deployment.taskGroups ?? {}).flatMap(([name, state]) => {
    const change = groups.get(name);
    if (!change) return [];
    // Record canaries even if the deployment ended before their plan was written, because the scheduler recognises them
    // by this list.
    const placedCanaries =
      change.canaries.length > 0 ? [...(state.placedCanaries ?? []), ...change.canaries] : state.placedCanaries;
    if (!isActive) return change.canaries.length > 0 ? [[name, { ...state, placedCanaries }] as const] : [];
    const { placed, healthy, unhealthy, healthyBaselines } = change;
    if ([placed, healthy, unhealthy, healthyBaselines, change.canaries.length].every((each) => each === 0)) return [];
    // Only the first placement counts as progress. If replacements counted too, a group whose allocations keep failing,
    // or keep crashing their nodes, would never miss its deadline.
    const isFirst = placed > 0 && state.placedAllocs === 0 && state.unhealthyAllocs === 0 && !hasLosses(name);
    const hasLost = healthy < 0 || healthyBaselines < 0;
    const hasProgress = healthy > 0 || healthyBaselines > 0 || isFirst || (hasLost && isSatisfied(state));
    const next: DeploymentState = {
      ...state,
      placedCanaries,
      placedAllocs: state.placedAllocs + placed,
      healthyAllocs: state.healthyAllocs + healthy,
      unhealthyAllocs: state.unhealthyAllocs + unhealthy,
      healthyBaselines: state.healthyBaselines + healthyBaselines,
      requireProgressByMs: hasProgress ? progressDeadlineMs(state, timeMs) : state.requireProgressByMs,
    };
    return [[name, next] as const];
  });
}
