import { type Deployment, isDeploymentActive, isReserved } from "#core/model";
import { RowTable, rowKey } from "./row-table.ts";

/** Finds the deployments of a job, its newest one, and the active ones, without visiting all deployments. */
export class DeploymentIndexes {
  /** The ids of the deployments that are still active. */
  readonly active = new Set<string>();
  readonly #rows: Pick<RowTable<Deployment>, "get">;
  readonly #idsOfJob = new RowTable<string>();
  readonly #latestIds = new Map<string, string>();

  constructor(rows: Pick<RowTable<Deployment>, "get">) {
    this.#rows = rows;
  }

  of(namespace: string, jobId: string): Deployment[] {
    const ids = [...this.#idsOfJob.values(rowKey(namespace, jobId, ""))];
    return ids.map((id) => this.#rows.get(id)).filter((deployment) => deployment !== undefined);
  }

  latest(namespace: string, jobId: string): Deployment | undefined {
    const id = this.#latestIds.get(rowKey(namespace, jobId));
    return id === undefined ? undefined : this.#rows.get(id);
  }

  put(deployment: Deployment): void {
    const { id, namespace, jobId, createIndex } = deployment;
    const latest = this.latest(namespace, jobId);
    this.#idsOfJob.set(rowKey(namespace, jobId, id), id);
    const isLatest = !isReserved(deployment) && (!latest || latest.createIndex <= createIndex);
    if (isLatest) this.#latestIds.set(rowKey(namespace, jobId), id);
    if (isDeploymentActive(deployment)) this.active.add(id);
    else this.active.delete(id);
  }

  delete({ id, namespace, jobId }: Deployment): void {
    this.#idsOfJob.delete(rowKey(namespace, jobId, id));
    this.active.delete(id);
    const key = rowKey(namespace, jobId);
    if (this.#latestIds.get(key) !== id) return;
    this.#latestIds.delete(key);
    const begun = this.of(namespace, jobId).filter((deployment) => !isReserved(deployment));
    const latest = begun.toSorted((one, other) => other.createIndex - one.createIndex)[0];
    if (latest) this.#latestIds.set(key, latest.id);
  }
}
