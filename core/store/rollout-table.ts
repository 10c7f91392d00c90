import {
  type Deployment,
  isDeploymentOf,
  isReserved,
  isRolloutOpen,
  type Job,
  ownPartOf,
  type RolloutRecord,
} from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";

interface JobTables {
  readonly deployments: Pick<RowTable<Deployment>, "get">;
  job(namespace: string, id: string): Job | undefined;
  deploymentsOf(namespace: string, jobId: string): Deployment[];
}

/** The records of rollouts across regions, one for each job. */
export class RolloutTable {
  readonly rows = new RowTable<RolloutRecord>();
  /** The keys of the records for which the leader still has work. */
  readonly open = new Set<string>();
  readonly #tables: JobTables;
  readonly #note: (change: RowChange) => void;

  constructor(tables: JobTables, note: (change: RowChange) => void) {
    this.#tables = tables;
    this.#note = note;
  }

  get(namespace: string, jobId: string): RolloutRecord | undefined {
    return this.rows.size === 0 ? undefined : this.rows.get(rowKey(namespace, jobId));
  }

  /** Returns the job that this region was last asked to run. It may still wait for its turn. */
  newestJob(namespace: string, jobId: string): Job | undefined {
    return this.get(namespace, jobId)?.staged ?? this.#tables.job(namespace, jobId);
  }

  /** Returns this region's deployment in the newest rollout of a job. */
  deploymentOf(namespace: string, jobId: string): Deployment | undefined {
    const own = ownPartOf(this.get(namespace, jobId));
    return own && this.#tables.deployments.get(own.deploymentId);
  }

  /**
   * Returns the reserved deployment that controls this version of a job. A deployment that has completed while it was
   * still only reserved is ignored, because the scheduler then found nothing to roll out.
   */
  reservedFor(job: Job): Deployment | undefined {
    if (job.multiregion === null) return undefined;
    const reserved = this.#tables
      .deploymentsOf(job.namespace, job.id)
      .find((deployment) => isReserved(deployment) && isDeploymentOf(deployment, job));
    return reserved && !["blocked", "unblocking", "successful"].includes(reserved.status) ? reserved : undefined;
  }

  /** Whether a job is new in this region and waits for its turn. It is stored so that users find it, but must not run. */
  isHeld({ namespace, id, version }: Job): boolean {
    return this.get(namespace, id)?.staged?.version === version;
  }

  /** Whether this region has promised to run a new version of a job, and does not know yet if the rollout takes place. */
  hasPromised(namespace: string, jobId: string): boolean {
    return (this.get(namespace, jobId)?.claims ?? []).some(({ job }) => job !== null);
  }

  /** Returns the highest version number of a job that is used or promised, or -1 if there is none. */
  highestVersion(namespace: string, jobId: string): number {
    const record = this.get(namespace, jobId);
    const claimed = (record?.claims ?? []).map(({ rollout }) => rollout.version);
    return Math.max(this.#tables.job(namespace, jobId)?.version ?? -1, record?.rollout?.version ?? -1, ...claimed);
  }

  put(record: RolloutRecord): void {
    const { namespace, jobId: id } = record;
    const key = rowKey(namespace, id);
    this.rows.set(key, record);
    if (isRolloutOpen(record)) this.open.add(key);
    else this.open.delete(key);
    this.#note({ table: "rollouts", id, namespace, kind: "upsert" });
  }

  delete({ namespace, jobId: id }: RolloutRecord): void {
    this.rows.delete(rowKey(namespace, id));
    this.open.delete(rowKey(namespace, id));
    this.#note({ table: "rollouts", id, namespace, kind: "delete" });
    // The index of this table marks the last deletion. A claim that is based on an earlier inspection is refused,
    // because the record that would show a conflict may be gone.
    this.#note({ table: "rollout_removals", id, namespace, kind: "delete" });
  }
}
