import { err, type Result } from "#core/base";
import { Queues } from "#client/waiting";
import type { VaultCluster } from "./cluster.ts";
import { Grant } from "./grant.ts";
import type { GrantRecord, VaultRecords } from "./records.ts";

const GRANTS_PER_ALLOCATION_MAX = 1_024;
const GRANT_BYTES_PER_ALLOCATION_MAX = 16 * 1024 * 1024;

export type GrantDraft = Omit<GrantRecord, "allocId" | "number" | "cluster" | "holders">;

/** The secret manager of one allocation. It knows which task holds which token and which lease. */
export class SecretManager {
  readonly allocId: string;
  /** Requests that may create a lease run one at a time, so that two tasks never request the same one. */
  readonly requests = new Queues();
  readonly #records: VaultRecords;
  readonly #changed: () => void;
  /** The oldest grant comes first. */
  #grants: readonly Grant[] = [];
  #lastNumber = 0;
  #pending = 0;
  #isClosed = false;

  constructor(allocId: string, records: VaultRecords, changed: () => void) {
    this.allocId = allocId;
    this.#records = records;
    this.#changed = changed;
  }

  get isIdle(): boolean {
    return this.#grants.length === 0 && this.#pending === 0;
  }

  /** Runs work that may add a grant. Meanwhile the manager does not count as idle, so the node does not discard it. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#pending++;
    try {
      return await work();
    } finally {
      this.#pending--;
      this.#changed();
    }
  }

  /**
   * Makes room for another grant by dropping the results of writes that no template watches any more. Returns a failure
   * if the allocation is at its limit and nothing can be dropped.
   */
  makeRoom(): Result<never> | undefined {
    const bytes = this.#grants.reduce((sum, { record }) => sum + (record.body?.length ?? 0), 0);
    if (this.#grants.length < GRANTS_PER_ALLOCATION_MAX && bytes < GRANT_BYTES_PER_ALLOCATION_MAX) return undefined;
    // Skip the newest grant, because its follower may not have begun to listen yet.
    const unused = this.#grants
      .slice(0, -1)
      .filter(({ record, listeners }) => record.token === "" && listeners.size === 0);
    for (const grant of unused) grant.change({ holders: [] });
    if (unused.length > 0) return undefined;
    const limit = `${GRANTS_PER_ALLOCATION_MAX} leases and results of writes, with 16 MiB in all`;
    return err("too_many", `an allocation may hold at most ${limit}; spread them over several groups`);
  }

  /** Stores a grant without holders. If the agent dies before the grant gets one, the next agent revokes it. */
  add(cluster: VaultCluster, draft: GrantDraft): Grant {
    const place = { allocId: this.allocId, number: this.#lastNumber + 1, cluster: cluster.config.name };
    const grant = this.restore(cluster, { ...draft, ...place, holders: [] });
    if (this.#isClosed) grant.close();
    else this.#records.write(grant.record);
    return grant;
  }

  restore(cluster: VaultCluster, record: GrantRecord): Grant {
    const grant = new Grant(record, cluster, this.#records);
    this.#lastNumber = record.number;
    this.#grants = [...this.#grants, grant];
    return grant;
  }

  async maintain(grant: Grant): Promise<void> {
    await grant.maintain();
    this.#grants = this.#grants.filter((each) => each !== grant);
    if (!grant.record.isBorrowed) this.retireBorrowers(grant);
    this.#changed();
  }

  /** Retires the secrets that were obtained with the token of `lender`, because they end together with that token. */
  retireBorrowers(lender: Grant): void {
    for (const grant of this.#grants)
      if (grant.record.isBorrowed && grant.record.token === lender.record.token) grant.retire();
  }

  heldBy(task: string, key: string): Grant | undefined {
    return this.#grants.findLast(({ record }) => record.key === key && record.holders.includes(task));
  }

  leaseFor(key: string): Grant | undefined {
    return this.#grants.find((grant) => grant.record.key === key && grant.record.leaseId && grant.isUsable);
  }

  /** Returns the earliest end among the grants of a task that have not been replaced. */
  firstEndMs(task: string): number {
    const held = this.#grants.filter(({ record }) => record.holders.includes(task));
    return Math.min(...new Map(held.map(({ record, endMs }) => [record.key, endMs])).values());
  }

  release(hasEnded: (task: string) => boolean): void {
    for (const grant of this.#grants) {
      const { holders } = grant.record;
      if (holders.some(hasEnded)) grant.change({ holders: holders.filter((task) => !hasEnded(task)) });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const grant of this.#grants) grant.close();
  }
}
