import { err, ok, type Result } from "#core/base";
import {
  type AllocTrial,
  type Deployment,
  type DeploymentState,
  deploymentStateOf,
  isDeploymentActive,
  trafficDescription,
} from "#core/model";
import { isBaselineAt } from "#core/store";
import { announce, promoteGroups } from "./apply-deployments.ts";
import { putEvaluation } from "./apply-evaluations.ts";
import { progressDeadlineMs, withStates } from "./deployment-counts.ts";
import type { Applying, Outcome } from "./outcome.ts";
import type { ProgressiveUpdate } from "./progressive-commands.ts";
import { putDeployment } from "./put-deployment.ts";

export const progressiveRules = { progressiveUpdate: update };

/**
 * Stores the next state of a group. If the phase `admitting` or `retiring` begins, the same log entry admits or
 * promotes the canaries.
 */
function update(applying: Applying, command: ProgressiveUpdate): Result<Outcome> {
  const { deploymentId, group, progressive, desiredCanaries, desiredBaselines, evaluation } = command;
  const deployment = applying.store.deployments.get(deploymentId);
  const before = deployment && isDeploymentActive(deployment) ? deploymentStateOf(deployment, group) : undefined;
  if (!deployment || !before?.progressive) return err("conflict", "the deployment has ended in the meantime");
  const begins = progressive.phase === before.progressive.phase ? undefined : progressive.phase;
  const isResized = desiredCanaries !== before.desiredCanaries || desiredBaselines !== before.desiredBaselines;
  const requireProgressByMs = isResized ? progressDeadlineMs(before, applying.timeMs) : before.requireProgressByMs;
  const state = { ...before, progressive, desiredCanaries, desiredBaselines, requireProgressByMs };
  const next = withState(deployment, group, state);
  if (begins === "retiring") {
    const promoted = promoteGroups(applying, next, [[group, state]], evaluation);
    if (promoted.ok) setTrials(applying, state, null);
    return promoted;
  }
  putDeployment(applying, next);
  if (begins === "admitting") setTrials(applying, state, { service: progressive.service, role: "admitted" });
  // Callers that do not follow the split would otherwise keep using a version that has failed.
  if (begins === "withdrawing" && ["admitting", "stranded"].includes(before.progressive.phase))
    setTrials(applying, state, { service: progressive.service, role: "canary" });
  if (isResized) putEvaluation(applying, evaluation);
  return ok({});
}

function withState(deployment: Deployment, group: string, state: DeploymentState): Deployment {
  const taskGroups = withStates(deployment, [[group, state]]);
  if (deployment.status !== "running") return { ...deployment, taskGroups };
  return { ...deployment, taskGroups, statusDescription: trafficDescription(taskGroups) ?? "Deployment is running" };
}

function setTrials(applying: Applying, { placedCanaries }: DeploymentState, trial: AllocTrial | null): void {
  const { store } = applying;
  for (const id of placedCanaries ?? []) {
    const slot = store.allocations.slotOf(id);
    if (slot === undefined || !store.allocations.isLiveAt(slot)) continue;
    store.changeAllocationControl(slot, { trial });
    announce(applying, slot);
  }
}

/** Gives a new canary or baseline allocation its part in a progressive deployment, if it belongs to one. */
export function beginTrial({ store }: Applying, deploymentId: string, slot: number): void {
  const deployment = store.deployments.get(deploymentId);
  const state = deployment && deploymentStateOf(deployment, store.allocations.groupAt(slot));
  if (!state?.progressive) return;
  const { service, phase } = state.progressive;
  const role = isBaselineAt(store, slot) ? "baseline" : phase === "admitting" ? "admitted" : "canary";
  if (role === "baseline" || !state.promoted) store.changeAllocationControl(slot, { trial: { service, role } });
}
