import { err, ok, type Result, shortId } from "#core/base";
import { healthyCanaries } from "#core/fsm";
import { type Deployment, type DeploymentState, deploymentStateOf, isCanarying, isDeploymentActive } from "#core/model";
import { isCanaryMissed, relapsesOf, type Store } from "#core/store";

/** Returns the healthy canaries that have not been replaced. The state machine counts the replaced ones too. */
export function currentCanaries(store: Store, state: DeploymentState): number[] {
  return healthyCanaries(store, state).filter((slot) => store.allocations.columns.isReplaced.get(slot) === 0);
}

/** Whether a group has too few healthy canaries on nodes that still report. */
export function lacksCanaries(store: Store, state: DeploymentState): boolean {
  return currentCanaries(store, state).filter((slot) => !isCanaryMissed(store, slot)).length < state.desiredCanaries;
}

/** Refuses to promote groups with a canary that was healthy but does not work now. The state machine checks the rest. */
export function checkPromotion(
  store: Store,
  deployment: Deployment,
  groups: readonly string[],
  nowMs: number,
): Result<void> {
  for (const [slot, fromMs] of relapsesOf(store, deployment, nowMs)) {
    const group = store.allocations.groupAt(slot);
    const state = deploymentStateOf(deployment, group);
    if (!state || !isCanarying(state) || state.progressive || !groups.includes(group)) continue;
    const id = shortId(store.allocations.idAt(slot));
    const trouble = fromMs === Infinity ? "is not running" : "has not run for min_healthy_time since its restart";
    return err("bad_request", `a task of canary ${id} in group ${JSON.stringify(group)} ${trouble}`, {
      hint: `\`drover alloc status ${id}\` shows why; try again when the canary works`,
    });
  }
  for (const group of isDeploymentActive(deployment) ? groups : []) {
    const state = deploymentStateOf(deployment, group);
    if (!state || !isCanarying(state) || state.progressive) continue;
    if (healthyCanaries(store, state).length < state.desiredCanaries || !lacksCanaries(store, state)) continue;
    return err("bad_request", `a canary in group ${JSON.stringify(group)} is on a node that has stopped reporting`, {
      hint: "try again when the node is back, or when the replacement of the canary is healthy",
    });
  }
  return ok(undefined);
}
