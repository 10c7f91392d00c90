import { ok, type Result, uuidFrom } from "#core/base";
import type { Notice } from "#core/canary";
import { deploymentEvaluation, GRACE_MS, nextStep } from "#core/deployment";
import {
  type CallerReport,
  consulClusterOf,
  type Deployment,
  type DeploymentState,
  deploymentStateOf,
  isDeploymentActive,
  progressiveServiceOf,
  type Service,
} from "#core/model";
import { mayCall, Progression } from "#core/progressive";
import { mustFollowFailedPeer } from "#core/rollout";
import { groupOf } from "#core/store";
import type { Absentees } from "./absentees.ts";
import type { Helpers, ProgressivePorts } from "./ports.ts";

/** A longer time between two turns means that the server was stalled, or that its clock was changed. */
const TURN_GAP_MAX_MS = 10_000;

/** The pauses between reports and between writes of figures. They grow with the load on the leader. */
export interface Pacing {
  readonly pauseMs: number;
  readonly refreshMs: number;
}

/** Carries out the `Progression` of one group. After a failed write, it must be replaced with a new one. */
export class GroupRun {
  readonly progression: Progression;
  /** Identifies the service within the region. */
  readonly serviceKey: string;
  readonly deployment: Deployment;
  readonly #ports: ProgressivePorts;
  readonly #group: string;
  readonly #service: Service;
  readonly #namespaces: ReadonlySet<string>;
  #helpers: Promise<Helpers> | undefined;
  #hasToldEnd = false;
  #turnedAtMs = -Infinity;
  #deadlinesFromMs = 0;

  private constructor(ports: ProgressivePorts, deployment: Deployment, { group, block, service, state }: Parts) {
    this.#ports = ports;
    this.deployment = deployment;
    this.#group = group.name;
    this.#service = service;
    this.#namespaces = new Set([deployment.namespace, ...(block.callerNamespaces ?? [])]);
    const inConsul = `consul ${consulClusterOf(group, undefined, service)} ${group.consul?.namespace ?? ""}`;
    this.serviceKey = `${service.provider === "nomad" ? deployment.namespace : inConsul} ${service.name}`;
    const { clock, destinations, logger } = ports;
    this.progression = new Progression(deployment, group, block, state, clock.nowMs());
    const { plan } = this.progression;
    const allowed = destinations.allow(plan, deployment.namespace);
    if (!allowed.ok) this.progression.withdraw("rolled-back", allowed.failure.message, clock.nowMs());
    else if (plan.checks.length + plan.webhooks.length > 0)
      this.#helpers = ports.openHelpers(allowed.value, logger.child(deployment.jobId));
  }

  /** Returns undefined if the group moves no traffic, or no longer does. */
  static open(ports: ProgressivePorts, deployment: Deployment, name: string): GroupRun | undefined {
    const parts = partsOf(ports, deployment, name);
    return parts && new GroupRun(ports, deployment, parts);
  }

  /** Counts a report if it comes from the node of a caller whose namespace the job trusts. */
  hear(nodeId: string, report: CallerReport): void {
    const { store, clock } = this.#ports;
    const { allocations, nodes } = store;
    const slot = allocations.slotOf(report.allocId);
    if (slot === undefined || nodes.idAt(allocations.columns.node.get(slot)) !== nodeId) return;
    const { job, group } = allocations.versionAt(slot);
    const hasProxy = group.services?.some(({ name, connect }) => name === report.service && connect);
    if (!hasProxy || !allocations.isLiveAt(slot) || !this.#trusts(job.namespace)) return;
    const prefix = job.namespace === this.deployment.namespace ? "" : `${job.namespace}/`;
    this.progression.callers.add(`${prefix}${job.parentId || job.id}.${group.name}`, report, clock.nowMs());
  }

  /** Takes one turn, and writes its result. Returns the index of the entry, or 0 if there was nothing to write. */
  async turn({ pauseMs, refreshMs }: Pacing, absentees: Absentees): Promise<Result<number>> {
    const { store, clock, random, propose } = this.#ports;
    const helpers = await this.#helpers;
    const [found, nowMs, { progression }] = [this.#stored(), clock.nowMs(), this];
    if (!found) return ok(0);
    const { deployment, stored } = found;
    for (const event of helpers?.endedChecks() ?? []) progression.take(event, nowMs);
    progression.callers.forgetGone(store, pauseMs, nowMs);
    this.#withdrawIfFailed(deployment, nowMs);
    progression.turn({ deployment, stored, unreachable: () => this.#unreachable(absentees), pauseMs, nowMs });
    const update = progression.update(stored, refreshMs, nowMs);
    const job = store.job(deployment.namespace, deployment.jobId);
    const evaluation = update && job ? deploymentEvaluation(job, deployment.id, { id: uuidFrom(random), nowMs }) : null;
    const written =
      update &&
      (await propose({ name: "progressiveUpdate", payload: { ...update, deploymentId: deployment.id, evaluation } }));
    if (written && !written.ok) return written;
    const { notices, checks } = progression.takeEffects();
    for (const run of checks) helpers?.startCheck(run);
    for (const notice of notices) this.#tell(helpers, notice);
    return ok(written?.value.index ?? 0);
  }

  async close(): Promise<void> {
    const helpers = await this.#helpers;
    const deployment = this.#ports.store.deployments.get(this.deployment.id);
    if (deployment && !isDeploymentActive(deployment) && !this.#hasToldEnd) {
      const { step = 0, canaryPercent = 0 } = deploymentStateOf(deployment, this.#group)?.progressive ?? {};
      this.#tell(helpers, { kind: "ended", step, canaryPercent, text: `aborted: ${deployment.statusDescription}` });
    }
    helpers?.close();
  }

  /** Follows the rules for all deployments, such as the progress deadline, with the same grace as their watcher. */
  #withdrawIfFailed(deployment: Deployment, nowMs: number): void {
    if (Math.abs(nowMs - this.#turnedAtMs) > TURN_GAP_MAX_MS) this.#deadlinesFromMs = nowMs + GRACE_MS;
    this.#turnedAtMs = nowMs;
    const step = nextStep(this.#ports.store, deployment, nowMs, this.#deadlinesFromMs);
    if (step.kind === "withdraw") this.progression.withdraw("rolled-back", step.reason, nowMs);
    if (mustFollowFailedPeer(this.#ports.store, deployment))
      this.progression.withdraw("rolled-back", "an error in a peer region", nowMs);
  }

  #stored(): { readonly deployment: Deployment; readonly stored: DeploymentState } | undefined {
    const deployment = this.#ports.store.deployments.get(this.deployment.id);
    const stored = deployment && isDeploymentActive(deployment) && deploymentStateOf(deployment, this.#group);
    return stored ? { deployment, stored } : undefined;
  }

  #trusts(namespace: string): boolean {
    return this.#namespaces.has(namespace) || this.#namespaces.has("*");
  }

  /**
   * Returns the allocations that may call the service from a disconnected node. They must be awaited, because their
   * Envoys keep using the old weights.
   */
  #unreachable(absentees: Absentees): string[] {
    return absentees.ids(({ job, group }) => this.#trusts(job.namespace) && mayCall(group, this.#service));
  }

  #tell(helpers: Helpers | undefined, { kind, step, canaryPercent, text }: Notice): void {
    const { id, namespace, jobId, jobVersion } = this.deployment;
    this.#hasToldEnd ||= kind === "ended";
    helpers?.tell(kind, {
      Time: new Date(this.#ports.clock.nowMs()).toISOString(),
      Event: kind,
      Service: this.#service.name,
      Step: step + 1,
      Percent: canaryPercent,
      Text: text,
      Region: this.#ports.region,
      Namespace: namespace,
      JobID: jobId,
      JobVersion: jobVersion,
      DeploymentID: id,
    });
  }
}

type Parts = NonNullable<ReturnType<typeof partsOf>>;

function partsOf({ store }: ProgressivePorts, deployment: Deployment, name: string) {
  const state = deploymentStateOf(deployment, name)?.progressive;
  const job = store.jobVersion(deployment.namespace, deployment.jobId, deployment.jobVersion);
  const group = job && groupOf(job, name);
  const block = group?.update?.progressive;
  const service = block && progressiveServiceOf(group, block.service);
  return service && state && state.phase !== "ended" ? { group, block, service, state } : undefined;
}
