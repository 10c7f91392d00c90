import { type Clock, err, ok, type Random, type Result, uuidFrom } from "#core/base";
import { checkPromotion, deploymentEvaluation, failing } from "#core/deployment";
import type { Command } from "#core/fsm";
import { type Deployment, type Evaluation, isDeploymentActive, UNBLOCKING_DESCRIPTION } from "#core/model";
import { runningDescription } from "#core/scheduler";
import type { Store } from "#core/store";

export interface DeploymentsPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  readonly clock: Clock;
  readonly random: Random;
  /** The setting `server.job_tracked_versions`. */
  readonly trackedVersions: number;
}

/** The result of an action on a deployment. An action without effect has index 0. */
export interface DeploymentUpdated {
  readonly index: number;
  /** The id of the evaluation that follows, or an empty string. */
  readonly evalId: string;
  readonly revertedJobVersion: number | null;
}

/** Carries out the manual actions on deployments, such as promoting or pausing one. */
export class Deployments {
  readonly #ports: DeploymentsPorts;

  constructor(ports: DeploymentsPorts) {
    this.#ports = ports;
  }

  /** Marks a deployment as failed. With `auto_revert`, the job goes back to its last stable version. */
  async fail(id: string): Promise<Result<DeploymentUpdated>> {
    const found = this.#find(id, "fail");
    if (!found.ok) return found;
    const known = failing(this.#ports.store(), found.value, "Deployment marked as failed");
    return this.#setStatus(found.value, { status: "failed", ...known, evaluation: this.#evaluation(found.value) });
  }

  async pause(id: string, isPaused: boolean): Promise<Result<DeploymentUpdated>> {
    const found = this.#find(id, "pause");
    if (!found.ok) return found;
    const deployment = found.value;
    if (isPaused) {
      const statusDescription = "Deployment is paused";
      return this.#setStatus(deployment, { status: "paused", statusDescription, revertTo: null, evaluation: null });
    }
    const statusDescription = runningDescription(deployment.taskGroups);
    const evaluation = this.#evaluation(deployment);
    return this.#setStatus(deployment, { status: "running", statusDescription, revertTo: null, evaluation });
  }

  /** Promotes the canaries of all groups, or of those that are named. */
  async promote(id: string, all: boolean, groups: readonly string[]): Promise<Result<DeploymentUpdated>> {
    const found = this.#find(id, "promote");
    if (!found.ok) return found;
    const named = all ? Object.keys(found.value.taskGroups ?? {}) : groups;
    const checked = checkPromotion(this.#ports.store(), found.value, named, this.#ports.clock.nowMs());
    if (!checked.ok) return checked;
    const evaluation = this.#evaluation(found.value);
    return this.#write({ name: "deploymentPromotion", payload: { deploymentId: id, all, groups, evaluation } });
  }

  async setHealth(
    id: string,
    healthyIds: readonly string[],
    unhealthyIds: readonly string[],
  ): Promise<Result<DeploymentUpdated>> {
    if (healthyIds.length + unhealthyIds.length === 0)
      return err("invalid", "must specify at least one healthy/unhealthy allocation ID");
    const found = this.#find(id, "set health of allocations for a");
    if (!found.ok) return found;
    const evaluation = this.#evaluation(found.value);
    return this.#write({
      name: "deploymentHealth",
      payload: { deploymentId: id, healthyIds, unhealthyIds, evaluation },
    });
  }

  /** Lets a blocked deployment succeed without waiting for other regions. It does nothing for a job of one region. */
  async unblock(id: string): Promise<Result<DeploymentUpdated>> {
    const found = this.#ports.store().deployments.get(id);
    if (!found) return notFound();
    if (!found.isMultiregion) return ok({ index: 0, evalId: "", revertedJobVersion: null });
    const statusDescription = UNBLOCKING_DESCRIPTION;
    return this.#setStatus(found, { status: "unblocking", statusDescription, revertTo: null, evaluation: null });
  }

  #find(id: string, what: string): Result<Deployment> {
    const found = this.#ports.store().deployments.get(id);
    if (!found) return notFound();
    return isDeploymentActive(found) ? ok(found) : err("invalid", `can't ${what} terminal deployment`);
  }

  #evaluation({ id, namespace, jobId }: Deployment): Evaluation | null {
    const { store, clock, random } = this.#ports;
    const job = store().job(namespace, jobId);
    return job ? deploymentEvaluation(job, id, { id: uuidFrom(random), nowMs: clock.nowMs() }) : null;
  }

  #setStatus(
    { id: deploymentId }: Deployment,
    change: Omit<Extract<Command, { name: "deploymentStatus" }>["payload"], "deploymentId" | "trackedVersions">,
  ): Promise<Result<DeploymentUpdated>> {
    const { trackedVersions } = this.#ports;
    return this.#write({ name: "deploymentStatus", payload: { ...change, deploymentId, trackedVersions } });
  }

  async #write(
    command: Extract<Command, { name: "deploymentStatus" | "deploymentPromotion" | "deploymentHealth" }>,
  ): Promise<Result<DeploymentUpdated>> {
    const written = await this.#ports.propose(command);
    if (!written.ok) return written;
    const revertedJobVersion = command.name === "deploymentStatus" ? command.payload.revertTo : null;
    return ok({ index: written.value.index, evalId: command.payload.evaluation?.id ?? "", revertedJobVersion });
  }
}

function notFound(): Result<never> {
  return err("invalid", "deployment not found");
}
