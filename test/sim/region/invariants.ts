import type { Job, Node } from "#core/model";
import type { ChangeSet, Store } from "#core/store";
import { Violation } from "../raft/ledger.ts";
import { behaviourOf, misfit, onlyGroup, PERIOD_SECONDS } from "./jobs.ts";
import type { World } from "./world.ts";

/** Checks the rules of an orchestrator after each committed command. */
export class Invariants {
  readonly #world: World;
  readonly #store: Store;
  readonly #mayLoseNodes: boolean;
  /** For each ineligible node, by ID, the index at which it became ineligible. */
  readonly #ineligible = new Map<string, number>();
  /** For each successful instance of a batch job, by name, the index at which it succeeded. */
  readonly #succeeded = new Map<string, number>();
  readonly #jobs = new Map<string, Job>();
  readonly #endedRollouts = new Map<string, string>();

  constructor(world: World, store: Store, mayLoseNodes: boolean) {
    this.#world = world;
    this.#store = store;
    this.#mayLoseNodes = mayLoseNodes;
  }

  check({ rows, allocations, index, command }: ChangeSet): void {
    for (const row of rows) {
      if (row.table === "nodes") this.#nodeChanged(row.id, index);
      else if (row.table === "jobs") this.#jobChanged(row, command);
      else if (row.table === "deployments") this.#rolloutChanged(row.id);
    }
    for (const { slot, event } of allocations) {
      if (event === "deleted") continue;
      this.#checkNode(slot);
      if (event === "client") this.#reported(slot, index);
      else if (event === "placed" && this.#store.allocations.columns.createIndex.get(slot) === index)
        this.#placed(slot);
    }
  }

  /** Returns whether all instances of a batch job have succeeded. */
  hasSucceeded(job: Job): boolean {
    const names = Array.from({ length: onlyGroup(job).count }, (_, index) => `${job.id}[${index}]`);
    return names.every((name) => this.#succeeded.has(name));
  }

  #nodeChanged(id: string, index: number): void {
    const node = this.#store.nodes.get(id);
    if (node?.schedulingEligibility !== "ineligible") this.#ineligible.delete(id);
    else if (!this.#ineligible.has(id)) this.#ineligible.set(id, index);
    if (node?.lastMissedHeartbeatIndex !== index) return;
    this.#world.count("nodes lost");
    if (!this.#mayLoseNodes) throw new Violation("failover", `the healthy ${node.name} is marked as ${node.status}`);
  }

  #jobChanged({ namespace, id }: ChangeSet["rows"][number], command: string | undefined): void {
    const [before, job] = [this.#jobs.get(id), this.#store.job(namespace, id)];
    if (!job && command !== "jobDeregister" && before?.type !== "batch" && before?.stop === false)
      throw new Violation("jobs are kept", `job ${id} is removed, although nobody has stopped it`);
    if (!job) return;
    this.#jobs.set(id, job);
    if (job.parentId === "" || job.createIndex === before?.createIndex) return;
    this.#world.count("periodic launches");
    // The ID of a launch ends in its time, which is a multiple of the period. A duplicate launch would get the
    // following second instead.
    if (before || Number(id.split("-").at(-1)) % PERIOD_SECONDS !== 0)
      throw new Violation("one launch", `${id} repeats an earlier launch`);
  }

  #rolloutChanged(id: string): void {
    const rollout = this.#store.deployments.get(id);
    if (!rollout) return;
    const { status, namespace, jobId, jobVersion } = rollout;
    const ended = this.#endedRollouts.get(id);
    if (ended !== undefined && ended !== status)
      throw new Violation("rollouts", `a ${ended} rollout of ${jobId} becomes ${status}`);
    if (ended !== undefined || (status !== "successful" && status !== "failed")) return;
    this.#endedRollouts.set(id, status);
    this.#world.count(`${status} rollouts`);
    const job = this.#store.jobVersion(namespace, jobId, jobVersion);
    const wanted = rollout.taskGroups?.["main"]?.desiredTotal ?? 0;
    if (status === "successful" && job && wanted > 0 && behaviourOf(job) === "never-start")
      throw new Violation(
        "rollouts",
        `version ${jobVersion} of ${jobId} is rolled out, although its tasks never start`,
      );
  }

  #checkNode(slot: number): void {
    const node = nodeOf(this.#store, slot);
    const reason = node && misfit(node, jobsOn(this.#store, node));
    if (reason !== undefined) throw new Violation("allocations fit", `${reason} on ${node?.name}`);
  }

  #reported(slot: number, index: number): void {
    const { allocations } = this.#store;
    const isDone = allocations.clientAt(slot) === "complete" && allocations.desiredAt(slot) === "run";
    if (isDone && allocations.jobAt(slot).type === "batch") this.#succeeded.set(nameOf(this.#store, slot), index);
  }

  /**
   * Checks a new placement. Its plan may have missed a concurrent change, but must respect every change that is older
   * than its evaluation.
   */
  #placed(slot: number): void {
    const store = this.#store;
    const knownIndex = store.evaluations.get(store.allocations.evaluationAt(slot))?.createIndex ?? 0;
    const [node, name] = [nodeOf(store, slot), nameOf(store, slot)];
    this.#world.count("placements");
    if (node?.status !== "ready" || (this.#ineligible.get(node.id) ?? Infinity) <= knownIndex)
      throw new Violation("eligible nodes", `${name} is placed on ${node?.name}, which takes no allocations`);
    if ((this.#succeeded.get(name) ?? Infinity) <= knownIndex)
      throw new Violation("finished work", `${name} is placed again after it has succeeded`);
    this.#checkCount(store.allocations.jobAt(slot));
  }

  /**
   * Checks that a job does not have too many allocations. The limit is the highest count of this or any newer version,
   * because a replacement may run an old version while the count of a newer one applies.
   */
  #checkCount({ type, namespace, id, version }: Job): void {
    if (type === "system") return;
    const { allocations } = this.#store;
    const groups = this.#store
      .versionsOf(namespace, id)
      .filter((job) => job.version >= version)
      .map(onlyGroup);
    const allowed = Math.max(...groups.map(({ count, update }) => count + (update?.canary ?? 0)));
    const counts = (slot: number): boolean =>
      allocations.isLiveAt(slot) &&
      allocations.clientAt(slot) !== "unknown" &&
      allocations.columns.isReplaced.get(slot) === 0;
    const { length } = allocations.ofJob(namespace, id).filter(counts);
    if (length > allowed)
      throw new Violation("counts", `job ${id} has ${length} allocations, and ${allowed} are allowed`);
  }
}

export function liveSlotsOn({ allocations, nodes }: Store, nodeId: string): number[] {
  return allocations.ofNode(nodes.slotOf(nodeId)).filter((slot) => allocations.isLiveAt(slot));
}

export function jobsOn(store: Store, node: Node): Job[] {
  return liveSlotsOn(store, node.id).map((slot) => store.allocations.jobAt(slot));
}

export function describeAllocation(store: Store, slot: number): string {
  const { allocations } = store;
  const states = [allocations.desiredAt(slot), allocations.clientAt(slot), allocations.healthAt(slot)].join("/");
  const name = `${nameOf(store, slot)} v${allocations.jobAt(slot).version} ${allocations.idAt(slot).slice(0, 4)}`;
  return `${name} on ${nodeOf(store, slot)?.name} ${states}`;
}

function nodeOf({ allocations, nodes }: Store, slot: number): Node | undefined {
  return nodes.at(allocations.columns.node.get(slot));
}

function nameOf({ allocations }: Store, slot: number): string {
  return `${allocations.jobAt(slot).id}[${allocations.columns.nameIndex.get(slot)}]`;
}
