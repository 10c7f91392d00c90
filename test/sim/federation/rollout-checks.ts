import {
  type Deployment,
  isDeploymentActive,
  ownPartOf,
  type Rollout,
  type RolloutRecord,
  targetsOf,
} from "#core/model";
import type { ChangeSet, Store } from "#core/store";
import { Violation } from "../raft/ledger.ts";
import type { World } from "../region/world.ts";

/** Records what a region has done since it last began with empty disks. Its sets contain the ids of rollouts. */
class Past {
  readonly name: string;
  readonly store: Store;
  readonly claimed = new Set<string>();
  readonly committed = new Set<string>();
  readonly begun = new Set<string>();
  /** The last record of each job. */
  readonly records = new Map<string, RolloutRecord>();
  /** The status of each deployment, and the index at which it got that status. */
  readonly deployments = new Map<string, { readonly status: Deployment["status"]; readonly index: number }>();
  /** The placed instances of each job version, with the log index at which each succeeded, or else Infinity. */
  readonly instances = new Map<string, number>();

  constructor(name: string, store: Store) {
    this.name = name;
    this.store = store;
  }

  /** Returns the rollout of a job that the region is deploying now. */
  deploying({ namespace, jobId }: Rollout): Rollout | undefined {
    const { rollouts } = this.store;
    const [rollout, status] = [
      rollouts.get(namespace, jobId)?.rollout,
      rollouts.deploymentOf(namespace, jobId)?.status,
    ];
    return rollout && this.begun.has(rollout.id) && (status === "running" || status === "paused") ? rollout : undefined;
  }
}

/**
 * Checks the guarantees of docs/decisions/0130-regions-take-turns.md after each command of any region. It uses the true
 * state of the other regions, and not what a region has heard of them.
 */
export class RolloutChecks {
  readonly #world: World;
  readonly #pasts = new Map<string, Past>();
  /** The committed rollouts, except those whose coordinator has lost its data since. */
  readonly #committed = new Map<string, Rollout>();
  readonly #released = new Set<string>();
  /** The way in which a turn first ended, by rollout and region. */
  readonly #outcomes = new Map<string, "blocked" | "failed">();
  /** The region that created a job version outside a rollout, keyed by its rollout at the time and the version. */
  readonly #localVersions = new Map<string, string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Notes that a region begins with empty disks. */
  begin(region: string, store: Store): void {
    this.#pasts.set(region, new Past(region, store));
    for (const [id, { coordinator }] of this.#committed) if (coordinator === region) this.#committed.delete(id);
  }

  /** Whether a region has committed a rollout, and has not lost its data since. */
  remembers(region: string, rolloutId: string): boolean {
    return this.#pastOf(region).committed.has(rolloutId);
  }

  check(region: string, { rows, allocations, command = "", index }: ChangeSet): void {
    const past = this.#pastOf(region);
    for (const { table, namespace, id } of rows) {
      const record = table === "rollouts" ? past.store.rollouts.get(namespace, id) : undefined;
      const deployment = table === "deployments" ? past.store.deployments.get(id) : undefined;
      if (record) this.#recordChanged(past, record, command);
      else if (deployment?.isMultiregion) this.#deploymentChanged(past, deployment, command, index);
      else if (table === "jobs") this.#jobChanged(past, namespace, id, index);
    }
    for (const { slot, event } of allocations) if (event !== "deleted") this.#allocationChanged(past, slot, index);
  }

  #pastOf(region: string): Past {
    return this.#pasts.get(region) as Past;
  }

  #recordChanged(past: Past, record: RolloutRecord, command: string): void {
    const { jobId, rollout } = record;
    const before = past.records.get(jobId);
    const claimIds = (record.claims ?? []).map((claim) => claim.rollout.id);
    past.records.set(jobId, record);
    for (const id of claimIds) past.claimed.add(id);
    for (const claim of command === "rolloutRelease" ? (before?.claims ?? []) : [])
      if (!claimIds.includes(claim.rollout.id)) this.#release(past, claim.rollout);
    if (rollout && rollout.id !== before?.rollout?.id) this.#commit(past, rollout);
  }

  #release(past: Past, { id, jobId, version, coordinator }: Rollout): void {
    this.#released.add(id);
    this.#world.count("released claims");
    if (this.#pastOf(coordinator).records.get(jobId)?.rollout?.id === id)
      throw new Violation("all or none", `${past.name} drops its claim for ${jobId} v${version}, which is committed`);
  }

  #commit(past: Past, rollout: Rollout): void {
    const { id, jobId, version, coordinator } = rollout;
    if (past.committed.has(id)) throw new Violation("one start", `${past.name} commits ${jobId} v${version} twice`);
    past.committed.add(id);
    // A region commits without a claim if it was removed while it was away. It then had no say in the version number,
    // so its earlier claims no longer count for the check "one owner".
    if (!past.claimed.has(id)) past.claimed.clear();
    if (past.name !== coordinator) return;
    if (this.#released.has(id))
      throw new Violation("all or none", `${jobId} v${version} is committed after a region has dropped its claim`);
    for (const other of this.#committed.values()) {
      if (other.jobId !== jobId || other.version !== version) continue;
      const shared = [...this.#pasts.values()].find(({ claimed }) => claimed.has(id) && claimed.has(other.id));
      if (shared) throw new Violation("one owner", `two rollouts own ${jobId} v${version} in ${shared.name}`);
    }
    this.#committed.set(id, rollout);
    this.#world.count("rollouts");
  }

  #jobChanged({ name, store }: Past, namespace: string, id: string, index: number): void {
    const [job, record] = [store.job(namespace, id), store.rollouts.get(namespace, id)];
    if (!job?.multiregion || job.jobModifyIndex !== index || !record?.rollout) return;
    if (job.version === record.rollout.version || ownPartOf(record)?.isLeaving) return;
    const key = `${record.rollout.id} ${job.version}`;
    const owner = this.#localVersions.get(key) ?? name;
    if (owner !== name) throw new Violation("one owner", `${owner} and ${name} each make ${id} v${job.version} alone`);
    this.#localVersions.set(key, name);
  }

  #deploymentChanged(past: Past, { id, namespace, jobId, status }: Deployment, command: string, index: number): void {
    const before = past.deployments.get(id);
    if (before?.status === status) return;
    past.deployments.set(id, { status, index });
    const change = `the ${before?.status} deployment of ${jobId} in ${past.name} becomes ${status}`;
    const wasComplete = before?.status === "blocked" || before?.status === "unblocking";
    if (before && (!isDeploymentActive(before) || (wasComplete && ["pending", "running", "paused"].includes(status))))
      throw new Violation("one start", change);
    const record = past.store.rollouts.get(namespace, jobId);
    if (!record?.rollout || ownPartOf(record)?.deploymentId !== id) return;
    const { rollout } = record;
    const isAutomatic = command === "rolloutAdvance";
    if (before?.status === "paused" && isAutomatic && isDeploymentActive({ status }))
      throw new Violation("frozen", change);
    if (status === "running" && before?.status === "pending" && past.begun.has(rollout.id))
      throw new Violation("one start", change);
    if (status === "running" && !past.begun.has(rollout.id)) this.#beginTurn(past, rollout);
    if (status === "unblocking" && isAutomatic) this.#checkSuccess(past, rollout);
    const key = `${rollout.id} ${past.name}`;
    if ((status === "blocked" || status === "failed") && !this.#outcomes.has(key)) this.#outcomes.set(key, status);
    if (!isDeploymentActive({ status })) this.#world.count(`${status} deployments`);
  }

  #beginTurn(past: Past, rollout: Rollout): void {
    const { id, jobId, version, maxParallel, onFailure } = rollout;
    const begins = `${past.name} begins ${jobId} v${version}`;
    const limit = maxParallel || Infinity;
    past.begun.add(id);
    this.#world.count("turns");
    const pasts = [...this.#pasts.values()];
    const deploying = pasts.filter((each) => each.deploying(rollout)?.id === id).map(({ name }) => name);
    if (deploying.length > limit)
      throw new Violation("max_parallel", `${begins}, so ${deploying.join(", ")} deploy at once`);
    const late = pasts.find(
      (each) =>
        each.claimed.has(id) && !each.committed.has(id) && (each.deploying(rollout)?.version ?? Infinity) < version,
    );
    if (late) throw new Violation("no overlap", `${begins} while ${late.name} deploys an earlier version`);
    const targets = targetsOf(rollout);
    const earlier = targets.slice(
      0,
      targets.findIndex(({ name }) => name === past.name),
    );
    const failed = (onFailure === "fail_all" ? targets : earlier).find(({ status }) => status === "failed");
    if (failed && onFailure !== "fail_local")
      throw new Violation("frozen", `${begins} after it has heard that ${failed.name} failed`);
    const unfinished = earlier.filter(({ name }) => {
      const outcome = this.#outcomes.get(`${id} ${name}`);
      return outcome === undefined || (outcome === "failed" && onFailure !== "fail_local");
    });
    if (unfinished.length >= limit)
      throw new Violation("frozen", `${begins} before ${unfinished[0]?.name} is complete`);
  }

  /** Checks that a region unblocks automatically only if no region has failed or is still deploying the version. */
  #checkSuccess(past: Past, rollout: Rollout): void {
    const { id, jobId, version } = rollout;
    for (const other of targetsOf(rollout).map(({ name }) => this.#pastOf(name))) {
      const hasFailed =
        other.records.get(jobId)?.rollout?.id === id && this.#outcomes.get(`${id} ${other.name}`) === "failed";
      if (hasFailed || other.deploying(rollout)?.id === id)
        throw new Violation(
          "frozen",
          `${past.name} unblocks ${jobId} v${version}, which is not complete in ${other.name}`,
        );
    }
  }

  #allocationChanged(past: Past, slot: number, index: number): void {
    const { allocations, rollouts, evaluations } = past.store;
    const { namespace, id, type, version, createIndex } = allocations.jobAt(slot);
    const name = `${id}[${allocations.columns.nameIndex.get(slot)}] v${version}`;
    const key = `${name} ${createIndex}`;
    if (type === "batch" && allocations.clientAt(slot) === "complete" && allocations.desiredAt(slot) === "run")
      past.instances.set(key, index);
    if (allocations.columns.createIndex.get(slot) !== index) return;
    this.#world.count("placements");
    // A plan may have missed a concurrent change, but must respect every change that is older than its evaluation.
    const knownIndex = evaluations.get(allocations.evaluationAt(slot))?.createIndex ?? 0;
    const succeededIndex = past.instances.get(key);
    if ((succeededIndex ?? Infinity) <= knownIndex)
      throw new Violation("one start", `${past.name} places ${name} again after its success`);
    past.instances.set(key, succeededIndex ?? Infinity);
    const rollout = rollouts.get(namespace, id)?.rollout;
    const deployment = past.deployments.get(rollouts.deploymentOf(namespace, id)?.id ?? "");
    if (rollout?.version !== version || !deployment) return;
    if (!past.begun.has(rollout.id)) throw new Violation("frozen", `${past.name} places ${name} before its turn`);
    if (deployment.status === "paused" && deployment.index <= knownIndex && succeededIndex === undefined)
      throw new Violation("frozen", `${past.name} places ${name} while it is paused`);
  }
}
